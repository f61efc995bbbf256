/** Supervises loops that run for their owner's lifetime, and reports any failure to the owner. */

/** Loops that are awaited together. */
export class Background {
  readonly #loops: Promise<void>[] = [];
  readonly #ended: Promise<void>;
  #end: () => void = () => undefined;
  #fail: (error: Error) => void = () => undefined;

  constructor() {
    this.#ended = new Promise((resolve, reject) => {
      this.#end = resolve;
      this.#fail = reject;
    });
    // Not an unhandled rejection: run() and close() report the failure.
    this.#ended.catch(() => undefined);
  }

  /** Adds a loop that is already running. */
  add(loop: Promise<void>): void {
    this.#loops.push(loop);
    loop.catch((error: unknown) => {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    });
  }

  /** Resolves after `close`, or rejects with the error of the first loop that fails. */
  run(): Promise<void> {
    return this.#ended;
  }

  /** Waits for all loops to end. The caller must have aborted their signal. */
  async close(): Promise<void> {
    await Promise.all(this.#loops);
    this.#end();
    await this.#ended;
  }
}
