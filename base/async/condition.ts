/** A condition variable with cancellation and timeouts. */
import type { Clock } from '../ports/clock';

/** Lets callers wait for a predicate over state that its owner changes. */
export class Condition {
  readonly #waiters = new Set<() => void>();

  /** Re-evaluates the predicates of all waiters. */
  notify(): void {
    for (const check of this.#waiters) check();
  }

  /** Resolves when the predicate holds, the signal aborts or the timeout passes. */
  until(
    predicate: () => boolean,
    signal: AbortSignal | undefined,
    timeout?: { readonly clock: Clock; readonly ms: number },
  ): Promise<void> {
    if (signal?.aborted === true || predicate()) return Promise.resolve();
    return new Promise((resolve) => {
      const finish = (): void => {
        cancelTimer?.();
        signal?.removeEventListener('abort', finish);
        this.#waiters.delete(check);
        resolve();
      };
      const check = (): void => {
        if (predicate()) finish();
      };
      const cancelTimer = timeout?.clock.after(timeout.ms, finish);
      signal?.addEventListener('abort', finish);
      this.#waiters.add(check);
    });
  }
}
