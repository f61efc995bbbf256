/** Repeats file operations that fail for want of a descriptor, which changes nothing on disk. */
import { isOutOfDescriptors } from '../../descriptor-shares';
import { delay, type Clock } from '../../ports/clock';
import type { Logger } from '../../ports/logger';
import { describeWithCauses } from '../../thrown';

const RETRY_MS = 50;

export interface DescriptorWait {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  /** Ends the wait with the last error. */
  readonly signal: AbortSignal;
}

/** Runs `operation` until it gets its descriptors; only once without `wait`. */
export async function withDescriptors<T>(
  wait: DescriptorWait | undefined,
  operation: () => Promise<T>,
): Promise<T> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await operation();
    } catch (error) {
      if (wait === undefined || wait.signal.aborted || !isOutOfDescriptors(error)) throw error;
      const cause = describeWithCauses(error);
      if (isFirst) wait.logger.warn('waiting for a free file descriptor', { cause });
      await delay(wait.clock, RETRY_MS, wait.signal);
    }
  }
}
