/** Progress of a long-running command. */

/** A line on stderr that is updated in place. Prints nothing unless stderr is a terminal. */
export class ProgressLine {
  #isShown = false;

  show({ name, done, total }: { name: string; done: number; total: number }): void {
    if (!process.stderr.isTTY) return;
    this.#isShown = true;
    process.stderr.write(`\r\u001b[K${name}: ${done} of ${total}`);
  }

  clear(): void {
    if (this.#isShown) process.stderr.write('\r\u001b[K');
    this.#isShown = false;
  }
}
