/** Supervises loops that run for their owner's lifetime, and reports any failure to the owner. */

/** Loops that are awaited together. */
export class Background {
  readonly #loops: Promise<void>[] = [];
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor() {
    // Not an unhandled rejection: run() and close() report the failure.
    this.#ended.promise.catch(() => undefined);
  }

  /** Adds a loop that is already running. */
  add(loop: Promise<void>): void {
    this.#loops.push(loop);
    loop.catch((error: unknown) => {
      this.#ended.reject(error instanceof Error ? error : new Error(String(error)));
    });
  }

  /** Resolves after `close`, or rejects with the error of the first loop that fails. */
  run(): Promise<void> {
    return this.#ended.promise;
  }

  /** Waits for all loops to end. The caller must have aborted their signal. */
  async close(): Promise<void> {
    await Promise.all(this.#loops);
    this.#ended.resolve();
    await this.#ended.promise;
  }
}
