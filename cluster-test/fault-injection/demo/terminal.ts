/** Takes over the terminal, and restores it when the process ends. */
import type { ReadStream, WriteStream } from 'node:tty';

const ENTER = '\u001b[?1049h\u001b[?25l';
const LEAVE = '\u001b[?25h\u001b[?1049l';
const HOME = '\u001b[H';
const CLEAR_LINE = '\u001b[K';
const CLEAR_BELOW = '\u001b[J';

/** A full-screen display with unbuffered key input. */
export class Terminal {
  readonly #input: ReadStream;
  readonly #output: WriteStream;
  readonly #leave = (): void => this.close();

  constructor(input: ReadStream, output: WriteStream, onKey: (key: string) => void) {
    this.#input = input;
    this.#output = output;
    process.on('exit', this.#leave);
    // A closed terminal cannot be restored. Ignore the error; SIGHUP ends the process.
    input.on('error', () => undefined);
    output.write(ENTER);
    input.setRawMode(true);
    input.setEncoding('utf8');
    input.on('data', (keys: string) => {
      for (const key of keys) onKey(key);
    });
  }

  /** Redraws the screen. Long lines are not wrapped, since that would break the layout. */
  draw(lines: readonly string[]): void {
    const shown = lines.slice(0, this.#output.rows - 1);
    const text = shown.map((line) => `${line}${CLEAR_LINE}\r\n`).join('');
    this.#output.write(`\u001b[?7l${HOME}${text}${CLEAR_BELOW}\u001b[?7h`);
  }

  close(): void {
    process.off('exit', this.#leave);
    if (!this.#input.isRaw) return;
    this.#input.setRawMode(false);
    this.#input.pause();
    this.#output.write(LEAVE);
  }
}
