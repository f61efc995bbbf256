/**
 * The demo's load. Each writer increments its own key, conditional on its last write, and so also
 * detects the loss of an acknowledged write.
 */
import { utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../../store';
import type { KvClient } from '../../../store/wire';

const WRITERS = 4;
/** Pause between writes: enough load to be visible without keeping the machine busy. */
const PAUSE_MS = 10;
/** The number of intervals in {@link DemoLoad.history}. */
const MOMENTS = 40;
const MOMENT_MS = 500;

/** Writes from construction until it is closed. */
export class DemoLoad {
  acknowledged = 0;
  /** Acknowledged writes that were later missing. */
  lost = 0;
  longestGapMs = 0;
  /** Writes acknowledged in each recent interval, newest last. */
  readonly history: number[] = [];
  /** Infinity before the first write, so that startup does not count as a gap. */
  #lastMs = Infinity;
  #momentStart = 0;
  #isRunning = true;
  readonly #clients: readonly KvClient[];
  readonly #timer: NodeJS.Timeout;

  constructor(makeClient: () => KvClient) {
    this.#clients = Array.from({ length: WRITERS }, makeClient);
    this.#clients.forEach((client, index) => void this.#write(client, index + 1));
    this.#timer = setInterval(() => this.#note(), MOMENT_MS);
  }

  /** How long ago the last write was acknowledged. */
  get silentMs(): number {
    return Math.max(0, performance.now() - this.#lastMs);
  }

  get perSecond(): number {
    return ((this.history.at(-1) ?? 0) * 1_000) / MOMENT_MS;
  }

  /** Also aborts requests that wait for a leader, which would delay the exit by seconds. */
  close(): void {
    this.#isRunning = false;
    clearInterval(this.#timer);
    for (const client of this.#clients) client.close();
  }

  async #write(client: KvClient, number: number): Promise<void> {
    const key = utf8(`/demo/${number}`);
    let known = 0 as Revision;
    let acknowledged = 0;
    for (let count = 1; this.#isRunning; count++) {
      try {
        const result = await client.optimisticPut(key, utf8(`${count}`), known);
        if (result.succeeded) {
          known = result.revision;
          acknowledged = result.revision;
          this.#written();
        } else {
          // Either a write with an unknown outcome was applied, or an acknowledged one is lost.
          known = result.keyValue?.modRevision ?? (0 as Revision);
          if (known < acknowledged) this.lost += 1;
        }
      } catch {
        // There is no leader at the moment, which the screen already shows.
      }
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  #written(): void {
    this.acknowledged += 1;
    this.longestGapMs = Math.max(this.longestGapMs, this.silentMs);
    this.#lastMs = performance.now();
  }

  #note(): void {
    this.history.push(this.acknowledged - this.#momentStart);
    this.#momentStart = this.acknowledged;
    if (this.history.length > MOMENTS) this.history.shift();
  }
}
