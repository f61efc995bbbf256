/**
 * Reads the whole state again and again (spec: store 6), slowly enough that nobody notices: damage
 * at rest is found within a period and a pass, whether anybody reads what is damaged or not.
 */
import { delay, type Clock } from '../../../base/ports/clock';
import { hasCode } from '../../../base/error';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { isStoreError, storeError, type StoreError } from '../../errors';

/** What a scrubber is made of. */
export interface ScrubberOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Reads all of it; see `StateStore.scrub`. */
  readonly scrub: (pause: (bytes: number) => Promise<void>) => Promise<number>;
  /** This member must not go on serving (S7). */
  readonly onDamage: (error: StoreError) => void;
  /** Told of what is not a failure of the store's table: the process must end (R95). */
  readonly fail: (error: unknown) => void;
}

/** 2 GiB take 9 minutes at least: their files are read, and then the records. */
const BYTES_PER_SECOND = 8 * 1024 * 1024;
/** Pauses are so many times as long as the work between them: small records take much of it. */
const PAUSES_PER_WORK = 24;
/** But a pass holds a snapshot, and with it the space of all that is deleted meanwhile. */
const BYTES_PER_SECOND_MIN = 4 * 1024 * 1024;
/** From a start to the first pass: the open check does not look at what was flushed before. */
const FIRST_MS = 10_000;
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
    for (let waitMs = FIRST_MS; ; waitMs = PERIOD_MS) {
      // Members that started together do not scrub together.
      await delay(clock, waitMs * (1 + random.unit() / 4), signal);
      if (signal.aborted) return;
      await this.#pass();
    }
  }

  async #pass(): Promise<void> {
    const { clock, logger, scrub, onDamage } = this.#options;
    const startMs = clock.monotonicMs();
    const { signal } = this.#stop;
    let pieceStartMs = startMs;
    const pause = async (bytes: number): Promise<void> => {
      const workMs = clock.monotonicMs() - pieceStartMs;
      const restMs = Math.max((1_000 * bytes) / BYTES_PER_SECOND, workMs * PAUSES_PER_WORK);
      await delay(clock, Math.min(restMs, (1_000 * bytes) / BYTES_PER_SECOND_MIN), signal);
      // Without its pauses the rest would be read as fast as the disk can, beside the hand-over.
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
      // Another state took its place, or the member stops.
      if (hasCode(error, 'STORE_STOPPED')) return;
      logger.error('the state is corrupt', { reason: error.message });
      onDamage(error);
    }
  }
}
