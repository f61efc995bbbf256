/** Progress of a long-running command. */
import type { OnProgress } from '../../store/backup/progress';

const MIB = 1024 ** 2;

/** A line on stderr that is updated in place. Prints nothing unless stderr is a terminal. */
export class ProgressLine {
  #shown = '';

  show({ name, done, total }: { name: string; done: number; total: number }): void {
    this.#write(`${name}: ${done} of ${total}`);
  }

  showBytes(name: string, bytes: number): void {
    this.#write(`${name}: ${Math.floor(bytes / MIB)} MiB`);
  }

  clear(): void {
    this.#write('');
  }

  #write(text: string): void {
    if (!process.stderr.isTTY || text === this.#shown) return;
    this.#shown = text;
    process.stderr.write(`\r\u001b[K${text}`);
  }
}

/** Shows the bytes that `run` reports, and clears the line when it ends. */
export function withProgress<T>(run: (onProgress: OnProgress) => Promise<T>): Promise<T> {
  const line = new ProgressLine();
  return run((step, bytes) => line.showBytes(step, bytes)).finally(() => line.clear());
}
