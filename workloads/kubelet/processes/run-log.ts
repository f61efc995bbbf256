/** The output of one run, by lines. The oldest lines make room for new ones. */
import { Condition } from '../../../base/async/condition';
import type { Clock } from '../../../base/ports/clock';
import { formatTime } from '../../../apiserver/machinery/time';
import type { LogOptions } from '../log-text';

interface Line {
  readonly atMs: number;
  /** In Latin-1, which keeps any bytes. It includes the line break. */
  readonly text: string;
}

/** The size at which a kubelet rotates a log. */
const RUNNING_BYTES_MAX = 10 * 2 ** 20;
/** The size to which the logs of ended runs, except the latest few, are cut. A Job leaves many. */
const ENDED_BYTES_MAX = 2 ** 20;
const LARGE_ENDED_MAX = 16;
/** The memory of a line besides its text. */
const LINE_OVERHEAD_BYTES = 64;
/** Output without a line break is stored in pieces of this size. */
const PIECE_BYTES = 64 * 1024;
const LINES_PER_CHUNK = 256;

/** The large logs of a server's ended runs. */
export class EndedLogs {
  readonly #trims: (() => void)[] = [];

  /** Calls `trim` once too many others have followed. */
  add(trim: () => void): void {
    if (this.#trims.push(trim) > LARGE_ENDED_MAX) this.#trims.shift()?.();
  }
}

/** Stores lines, and serves any number of readers. A slow reader misses the dropped lines. */
export class RunLog {
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #ended: EndedLogs;
  readonly #changed = new Condition();
  #lines: Line[] = [];
  #dropped = 0;
  #bytes = 0;
  #partial = '';
  #hasEnded = false;

  constructor(clock: Pick<Clock, 'wallMs'>, ended = new EndedLogs()) {
    this.#ended = ended;
    this.#clock = clock;
  }

  write(chunk: Uint8Array): void {
    const texts = (this.#partial + Buffer.from(chunk).toString('latin1')).split(/(?<=\n)/);
    const last = texts.at(-1) ?? '';
    this.#partial = last.endsWith('\n') || last.length >= PIECE_BYTES ? '' : (texts.pop() ?? '');
    for (const text of texts) this.#add(text);
    // Dropping a tenth at once keeps the cost per line constant.
    if (this.#bytes > RUNNING_BYTES_MAX) this.#trim(RUNNING_BYTES_MAX * 0.9);
    this.#changed.notify();
  }

  end(): void {
    if (this.#partial !== '') this.#add(this.#partial);
    this.#partial = '';
    this.#hasEnded = true;
    if (this.#bytes > ENDED_BYTES_MAX) this.#ended.add(() => this.#trim(ENDED_BYTES_MAX));
    this.#changed.notify();
  }

  /** The last lines, as UTF-8. */
  tail(lines: number): string {
    const texts = this.#lines
      .slice(Math.max(0, this.#lines.length - lines))
      .map(({ text }) => text);
    return Buffer.from(texts.join('') + this.#partial, 'latin1').toString();
  }

  /** Yields at least once, so that a follower gets its response's headers. */
  async *read(options: LogOptions): AsyncGenerator<Uint8Array> {
    const { tailLines, isFollowed, signal } = options;
    const end = isFollowed ? Infinity : this.#count;
    let next = this.#count - tailLines;
    let bytesLeft = options.bytesMax;
    do {
      next = Math.max(next, this.#dropped);
      if (next > end) return;
      const first = next - this.#dropped;
      const lines = this.#lines.slice(first, first + Math.min(LINES_PER_CHUNK, end - next));
      next += lines.length;
      const bytes = Buffer.from(lines.map((line) => format(line, options)).join(''), 'latin1');
      yield bytes.subarray(0, bytesLeft);
      bytesLeft -= bytes.length;
      if (bytesLeft <= 0 || next >= end) return;
      await this.#changed.until(() => next < this.#count || this.#hasEnded, signal);
    } while (next < this.#count && !signal.aborted);
  }

  /** The number of lines so far, including dropped ones. */
  get #count(): number {
    return this.#dropped + this.#lines.length;
  }

  #add(text: string): void {
    this.#lines.push({ atMs: this.#clock.wallMs(), text });
    this.#bytes += text.length + LINE_OVERHEAD_BYTES;
  }

  #trim(bytesMax: number): void {
    let count = 0;
    for (const { text } of this.#lines) {
      if (this.#bytes <= bytesMax) break;
      this.#bytes -= text.length + LINE_OVERHEAD_BYTES;
      count++;
    }
    this.#lines = this.#lines.slice(count);
    this.#dropped += count;
  }
}

function format({ atMs, text }: Line, { sinceMs, hasTimestamps }: LogOptions): string {
  if (atMs < sinceMs) return '';
  if (!hasTimestamps) return text;
  const fraction = String(Math.floor(atMs) % 1000).padStart(3, '0');
  return formatTime(atMs).replace('Z', `.${fraction}000000Z `) + text;
}
