/** Retries and cancellation for the idempotent requests of leases, locks and elections. */
import { abortable } from '../../base/async/abortable';
import { delay, type Clock } from '../../base/ports/clock';
import { isStoreError } from '../errors';

/** The pause before a retry. `KvClient` does its own backoff while it reconnects. */
export const RETRY_DELAY_MS = 100;

/** Attempts of a write: one at a leader that dies, another during the election, and one more. */
const ATTEMPTS_MAX = 3;

/** Whether the same request may succeed later. */
export function isTransient(error: unknown): boolean {
  return isStoreError(error) && error.retriable;
}

/** Retries transient failures until `signal` aborts, and then rejects at once with its reason. */
export async function retryUntilAborted<T>(
  clock: Clock,
  signal: AbortSignal,
  request: () => Promise<T>,
): Promise<T> {
  for (;;) {
    signal.throwIfAborted();
    try {
      return await abortable(request(), signal);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
    await delay(clock, RETRY_DELAY_MS, signal);
  }
}

/** Repeats a write a few times while a failover leaves its outcome unknown. */
export async function retryUnknown<T>(write: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await write();
    } catch (error) {
      const isUnknown = isStoreError(error) && error.retriable && error.outcome === 'unknown';
      if (!isUnknown || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}
