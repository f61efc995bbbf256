/**
 * Periodically rereads the whole state, throttled so that it does not affect requests. Corruption
 * at rest is found within one period and one pass, even in data that no client reads.
 */
import { delay, type Clock } from '../../../base/ports/clock';
import { hasCode } from '../../../base/error';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { isStoreError, storeError, type StoreError } from '../../errors';

export interface ScrubberOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Runs one pass; see `StateUpkeep.scrub`. */
  readonly scrub: (pause: (bytes: number) => Promise<void>) => Promise<number>;
  /** Called on corruption, after which this member must stop serving (S7). */
  readonly onDamage: (error: StoreError) => void;
  /** Called with an error that is not a store error, and must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/** 2 GiB take 9 minutes at least: their files are read, and then the records. */
const BYTES_PER_SECOND = 8 * 1024 * 1024;
/** The ratio of pause to work, which bounds CPU use where small records are expensive. */
const PAUSES_PER_WORK = 24;
/** A minimum rate, because a pass holds a snapshot that pins all data deleted meanwhile. */
const BYTES_PER_SECOND_MIN = 4 * 1024 * 1024;
/** The delay before the first pass. It is short, since the open check skips flushed data. */
const FIRST_MS = 10_000;
const RETRY_MS = 5 * 60 * 1_000;
const PERIOD_MS = 60 * 60 * 1_000;

/** Scrubs until it is stopped. */
export class Scrubber {
  readonly #options: ScrubberOptions;
  readonly #stop = new AbortController();

  constructor(options: ScrubberOptions) {
    this.#options = options;
    this.#run().catch((error: unknown) => options.fail(error));
  }

  stop(): void {
    this.#stop.abort();
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#options;
    const { signal } = this.#stop;
    for (let waitMs = FIRST_MS; ;) {
      // Members that started together do not scrub together.
      await delay(clock, waitMs * (1 + random.unit() / 4), signal);
      if (signal.aborted) return;
      waitMs = (await this.#pass()) === 'aborted' ? RETRY_MS : PERIOD_MS;
    }
  }

  async #pass(): Promise<'ended' | 'aborted'> {
    const { clock, logger, scrub, onDamage } = this.#options;
    const startMs = clock.monotonicMs();
    const { signal } = this.#stop;
    let pieceStartMs = startMs;
    const pause = async (bytes: number): Promise<void> => {
      const workMs = clock.monotonicMs() - pieceStartMs;
      const restMs = Math.max((1_000 * bytes) / BYTES_PER_SECOND, workMs * PAUSES_PER_WORK);
      await delay(clock, Math.min(restMs, (1_000 * bytes) / BYTES_PER_SECOND_MIN), signal);
      // Abort, or the rest would be read at full speed during the leadership handover.
      if (signal.aborted)
        throw storeError('STORE_STOPPED', 'Integrity check canceled: the member is shutting down');
      pieceStartMs = clock.monotonicMs();
    };
    try {
      const bytes = await scrub(pause);
      const seconds = Math.round((clock.monotonicMs() - startMs) / 1_000);
      logger.debug('state integrity check passed', { bytes, seconds });
    } catch (error) {
      if (!isStoreError(error)) throw error;
      // The state was replaced, its space is needed, or the member is stopping.
      if (hasCode(error, 'STORE_STOPPED')) return 'aborted';
      logger.error('the state is corrupt', { reason: error.message });
      onDamage(error);
    }
    return 'ended';
  }
}
