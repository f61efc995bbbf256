/** Keeps commands on many large values from blocking the event loop, and heartbeats (R92, S9). */
import { pairBytes } from '../../answer-size';
import type { KeyValue, Revision } from '../../kv';
import type { RangeReader } from './range-reader';

/** Counts the values that were handled since the last pause. */
export class TurnBudget {
  /** Gives the event loop a turn. */
  readonly pause: () => Promise<void>;
  readonly #ranges: Pick<RangeReader, 'get' | 'turnBytes'>;
  #bytes = 0;

  constructor(
    ranges: Pick<RangeReader, 'get' | 'pause' | 'turnBytes'>,
    pause = () => ranges.pause(),
  ) {
    this.#ranges = ranges;
    this.pause = pause;
  }

  /** Counts a pair. True if the caller must now pause. */
  isDueAfter(keyValue: KeyValue | undefined): boolean {
    this.#bytes += pairBytes(keyValue);
    if (this.#bytes < this.#ranges.turnBytes) return false;
    this.#bytes = 0;
    return true;
  }

  /** Looks up a key, at the latest revision by default, and pauses if that is due. */
  async get(key: Uint8Array, revision?: Revision, keysOnly = false): Promise<KeyValue | undefined> {
    const { keyValue } = await this.#ranges.get(key, revision, keysOnly);
    if (this.isDueAfter(keyValue)) await this.pause();
    return keyValue;
  }
}
