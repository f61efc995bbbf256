/** Order without a mutex: one owner runs its asynchronous jobs one at a time. */

/** Runs jobs in the order given, one at a time; after the first failure every job fails with it. */
export class Serial {
  /** Starts each job that waits for the running one. */
  readonly #waiting: (() => void)[] = [];
  #isBusy = false;
  #failed: Promise<never> | undefined;

  /** Runs `job` after all earlier ones, and never within this call; rejects as it does. */
  run<T>(job: () => T | Promise<T>): Promise<T> {
    const turn = this.#isBusy
      ? new Promise<void>((resolve) => this.#waiting.push(resolve))
      : Promise.resolve();
    this.#isBusy = true;
    return this.#endAfter(turn.then(() => this.#failed ?? job()));
  }

  /** Like {@link run}, but begins within this call if it can. A failure is always a rejection. */
  runAtOnce<T>(job: () => T | Promise<T>): T | Promise<T> {
    if (this.#isBusy || this.#failed !== undefined) return this.run(job);
    this.#isBusy = true;
    try {
      const result = job();
      if (result instanceof Promise) return this.#endAfter(result);
      this.#end();
      return result;
    } catch (error) {
      return this.#endAfter(Promise.reject(error as Error));
    }
  }

  /** Resolves when all jobs given so far have ended; rejects if one failed. */
  idle(): Promise<void> {
    return this.run(() => undefined);
  }

  #endAfter<T>(result: Promise<T>): Promise<T> {
    result.then(this.#end, () => {
      this.#failed ??= result as Promise<never>;
      this.#end();
    });
    return result;
  }

  readonly #end = (): void => {
    this.#isBusy = this.#waiting.length > 0;
    this.#waiting.shift()?.();
  };
}
