/** The jobs that look for corruption (S7), throttled so that they do not affect requests. */
import { hasCode } from '../../../base/error';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { describeWithCauses } from '../../../base/thrown';
import { isShortage } from '../../engine/level/errors';
import { isStoreError, storeError, type StoreError } from '../../errors';
import type { ServedState } from '../replica-state';
import type { Job } from './scheduler';

export interface CheckOptions {
  readonly state: ServedState;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called after a full scrub has found no corruption. */
  readonly onWhole: () => Promise<void>;
  /** Called on corruption. */
  readonly onCorruption: (error: StoreError) => void;
}

/** 2 GiB take 9 minutes at least: their files are read, and then the records. */
const SCRUB_BYTES_PER_SECOND = 8 * 1024 * 1024;
/** A minimum rate, because no history that is compacted during a scrub is removed. */
const SCRUB_BYTES_PER_SECOND_MIN = 4 * 1024 * 1024;
/** The ratio of pause to work, which bounds CPU use where small records are expensive. */
const PAUSES_PER_WORK = 24;
/** Received files are served unchecked meanwhile, so their check is faster than a scrub. */
const RECEIVED_BYTES_PER_SECOND = 64 * 1024 * 1024;

/** Makes the verification that a start has left yield to clients (S72). */
export function verificationJob({ state }: Pick<CheckOptions, 'state'>): Job {
  return {
    isDue: () => state.current.checks.isVerifying,
    step: ({ pause }) => state.current.checks.verified((bytes) => pause(0, bytes)),
  };
}

/** Scrubs a corrupt state once, since a further read of a bad block may end the process. */
export function damageSearchJob(options: CheckOptions, isDamaged: () => boolean): Job {
  let isDone = false;
  return {
    isDue: () => !isDone && isDamaged(),
    step: async ({ pause, signal }) => {
      await options.state.current.checks
        .scrub((bytes) => pause(0, bytes), signal)
        .catch((error: unknown) => endScrub(error, options));
      isDone = true;
    },
  };
}

/** Rereads the whole state, which finds corruption even in data that no client reads. */
export function scrubJob(options: CheckOptions): Job {
  const { state, clock, logger, onWhole } = options;
  return {
    step: async ({ pause, signal }) => {
      const startMs = clock.monotonicMs();
      let pieceStartMs = startMs;
      const throttle = async (bytes: number): Promise<void> => {
        const workMs = clock.monotonicMs() - pieceStartMs;
        const restMs = Math.max((1_000 * bytes) / SCRUB_BYTES_PER_SECOND, workMs * PAUSES_PER_WORK);
        await pause(Math.min(restMs, (1_000 * bytes) / SCRUB_BYTES_PER_SECOND_MIN), bytes);
        pieceStartMs = clock.monotonicMs();
      };
      try {
        const bytes = await state.current.checks.scrub(throttle, signal);
        await onWhole();
        const seconds = Math.round((clock.monotonicMs() - startMs) / 1_000);
        logger.debug('state integrity check passed', { bytes, seconds });
      } catch (error) {
        endScrub(error, options);
      }
    },
  };
}

/** Verifies the records of a state that came as files (S75). */
export function receivedCheckJob(options: CheckOptions): Job {
  const { state, clock, logger } = options;
  return {
    isDue: () => state.current.checks.received.isDue,
    step: async ({ pause }) => {
      const { received } = state.current.checks;
      // A request for the state may have finished the check.
      if (!received.isDue) return;
      const startMs = clock.monotonicMs();
      try {
        await received.run((bytes) => pause((1_000 * bytes) / RECEIVED_BYTES_PER_SECOND, bytes));
        const seconds = Math.round((clock.monotonicMs() - startMs) / 1_000);
        logger.info('verified the received snapshot', { seconds });
      } catch (error) {
        endScrub(error, options);
      }
    },
  };
}

function endScrub(error: unknown, options: CheckOptions): void {
  if (isShortage(error, 'descriptors')) {
    const cause = describeWithCauses(error);
    options.logger.warn('postponed the state integrity check', { cause });
    // The scheduler repeats a step that ends so.
    throw storeError('STORE_STOPPED', 'Scrub aborted', { cause: error });
  }
  reportCorruption(error, options);
}

/** Leaves any other error to the scheduler. */
function reportCorruption(error: unknown, { onCorruption }: CheckOptions): void {
  if (!isStoreError(error) || hasCode(error, 'STORE_STOPPED')) throw error;
  onCorruption(error);
}
