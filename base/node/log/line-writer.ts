/**
 * Writes lines to a file descriptor without ever blocking on its reader (R69). Node writes to a
 * pipe synchronously, so a process whose standard error is not read would stop after 64 KiB: a
 * replica that logs would lose its leadership to a forgotten `| less`. Here one write is in flight
 * at a time, the rest waits in a bounded queue, and overflow is dropped and counted.
 *
 *   write(line) -> queue (bounded) -> one write to the system -> next
 *
 * A pipe is written through a socket, which waits in the event loop; a file or terminal through
 * the thread pool, where a stopped terminal holds one thread and nothing else.
 */
import { fstatSync, write } from 'node:fs';
import { Socket } from 'node:net';

/** A descriptor that is open for writing, such as 1 or 2, or a function that takes whole lines. */
type Destination = { readonly fd: number } | { readonly sink: Sink };

export type LineWriterOptions = Destination & {
  /** The queue's capacity, in UTF-16 code units. */
  readonly queuedMax?: number;
  /** Formats the line that reports how many were dropped, once there is room again. */
  readonly describeDropped: (count: number) => string;
};

/** Writes a chunk and calls back once, whether or not it succeeded. */
type Sink = (chunk: string, written: () => void) => void;

/** Why a write has failed, and what it has not written. */
export interface WriteFailure {
  readonly error: Error;
  readonly rest: string | Uint8Array;
}

/** A {@link Sink} that reports a failure. */
export type DescriptorSink = (
  chunk: string | Uint8Array,
  written: (failure?: WriteFailure) => void,
) => void;

const QUEUED_MAX = 256 * 1024;

/** Shared by all writers to standard output: the event loop allows one socket per descriptor. */
let stdoutSink: DescriptorSink | undefined;

/** Writes lines as fast as the reader takes them, and not faster. */
export class LineWriter {
  readonly #options: LineWriterOptions;
  readonly #queuedMax: number;
  readonly #sink: Sink;
  #queue: string[] = [];
  #queuedLength = 0;
  #dropped = 0;
  #isWriting = false;
  #idle: (() => void)[] = [];

  constructor(options: LineWriterOptions) {
    this.#options = options;
    this.#queuedMax = options.queuedMax ?? QUEUED_MAX;
    this.#sink = 'sink' in options ? options.sink : sinkOf(options.fd);
  }

  /** Lines dropped since the last report in the output. */
  get dropped(): number {
    return this.#dropped;
  }

  /** The length of the lines that wait for the write in flight. */
  get queuedLength(): number {
    return this.#queuedLength;
  }

  /** Queues a line, given without its line feed; false if it was dropped. */
  write(line: string): boolean {
    if (this.#queuedLength + line.length > this.#queuedMax) {
      this.#dropped += 1;
      return false;
    }
    this.#queue.push(line);
    this.#queuedLength += line.length;
    this.#pump();
    return true;
  }

  /** Resolves when all lines were given to the system, or after `timeoutMs` with a slow reader. */
  flush(timeoutMs: number): Promise<void> {
    if (!this.#isWriting) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, timeoutMs);
      this.#idle.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  #pump(): void {
    if (this.#isWriting) return;
    const chunk = this.#takeQueue();
    if (chunk === '') {
      for (const wake of this.#idle.splice(0)) wake();
      return;
    }
    this.#isWriting = true;
    this.#sink(chunk, () => {
      this.#isWriting = false;
      this.#pump();
    });
  }

  #takeQueue(): string {
    if (this.#dropped > 0 && this.#queuedLength < this.#queuedMax / 2) {
      this.#queue.push(this.#options.describeDropped(this.#dropped));
      this.#dropped = 0;
    }
    const chunk = this.#queue.map((line) => `${line}\n`).join('');
    this.#queue = [];
    this.#queuedLength = 0;
    return chunk;
  }
}

/** Writes to a descriptor without blocking. */
export function sinkOf(fd: number): DescriptorSink {
  return fd === 1 ? (stdoutSink ??= openSink(1)) : openSink(fd);
}

function openSink(fd: number): DescriptorSink {
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  const kind = fstatSync(fd);
  if (!kind.isFIFO() && !kind.isSocket())
    return (chunk, written) => writeAll(fd, Buffer.from(chunk), written);
  // Node opens `process.stderr` on first use, for a warning for example, and that throws EEXIST
  // while the socket below waits on a full pipe. So it is opened now.
  if (fd === 2) process.stderr.on('error', () => undefined);
  const socket = new Socket({ fd, readable: false, writable: true });
  // Output alone keeps no process alive, and a reader that went away is no reason to fail.
  socket.unref();
  socket.on('error', () => undefined);
  return (chunk, written) =>
    socket.write(chunk, (error) => written(error ? { error, rest: chunk } : undefined));
}

/** A write may take only part of the bytes. After an error the rest is given up. */
function writeAll(fd: number, bytes: Uint8Array, written: (failure?: WriteFailure) => void): void {
  write(fd, bytes, (error, count) => {
    if (error !== null) written({ error, rest: bytes });
    else if (count > 0 && count < bytes.length) writeAll(fd, bytes.subarray(count), written);
    else written();
  });
}
