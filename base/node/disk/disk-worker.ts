/**
 * The one thread that makes log writes durable: synchronous write, then fdatasync (R91). Libuv's
 * pool has four threads by default and LevelDB reads on them: four slow reads there would delay an
 * acknowledgement, and so cause an election. Synchronous calls are also cheaper: no queue, no
 * second trip between threads.
 *
 * The threads share no memory. One buffer is transferred with each request and returns with its
 * response, so only one of them can touch it at a time. A response carries the number of its
 * request. Any other number fails this and every later write, which stops the member (R61):
 * accepting it would acknowledge a write that is not on disk.
 */
import type * as Fs from 'node:fs';
import type { MessagePort, Worker } from 'node:worker_threads';
import { startThread } from '../process/inheritance';

/** What one request may carry; longer writes take several, and the last one syncs. */
const DATA_BYTES = 1024 * 1024;

/** A write that one caller waits for. */
interface Job {
  readonly fd: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly startMs: number;
  /** Bytes of it already written by earlier requests. */
  done: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Asks the thread to write the first `length` bytes of `buffer`. */
interface WriteRequest {
  readonly number: number;
  readonly fd: number;
  readonly offset: number;
  readonly length: number;
  readonly mustSync: boolean;
  readonly buffer: ArrayBuffer;
}

interface WriteResponse {
  readonly number: number;
  readonly buffer: ArrayBuffer;
  readonly failure:
    { readonly code: string; readonly errno: unknown; readonly message: string } | undefined;
}

/** Writes and syncs on a dedicated thread, one request at a time. */
export class DiskWorker {
  readonly #worker: Worker;
  readonly #waiting: Job[] = [];
  readonly #onSynced: ((seconds: number) => void) | undefined;
  /** Detached while the thread has it. */
  #buffer = new ArrayBuffer(DATA_BYTES);
  #lastRequest = 0;
  #current: Job | undefined;
  #failure: Error | undefined;

  /** `onSynced` gets the duration of each write. */
  constructor(onSynced?: (seconds: number) => void) {
    this.#onSynced = onSynced;
    // The thread's code is the text of one self-contained function, so that it starts in
    // milliseconds and needs no path to itself, compiled or not.
    this.#worker = startThread(
      `(${runDiskWorker.toString()})(require('node:fs'), require('node:worker_threads').parentPort)`,
      {
        eval: true,
        name: 'disk',
        resourceLimits: { maxOldGenerationSizeMb: 16, maxYoungGenerationSizeMb: 1, stackSizeMb: 1 },
      },
    );
    this.#worker.on('message', (response: WriteResponse) => this.#finish(response));
    this.#worker.on('messageerror', (error) => void this.#stop(error));
    // What a thread has thrown arrives as a copy, which `Error.isError` rejects.
    this.#worker.on('error', (cause: NodeJS.ErrnoException) => {
      this.#failure ??= Object.assign(new Error(cause.message, { cause }), { code: cause.code });
    });
    this.#worker.on('exit', () => this.#rejectAll());
    // The thread keeps the process alive only while a write is pending.
    this.#worker.unref();
  }

  /** Writes all of `bytes` at `offset` and syncs; they must not change until it ends (R94). */
  writeAndSync(fd: number, offset: number, bytes: Uint8Array): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      const job: Job = { fd, offset, bytes, startMs: performance.now(), done: 0, resolve, reject };
      if (this.#current === undefined) {
        this.#worker.ref();
        this.#start(job);
      } else {
        this.#waiting.push(job);
      }
    });
  }

  /** Stops the thread; pending writes fail. */
  close(): Promise<void> {
    return this.#stop(new Error('the disk was closed'));
  }

  #start(job: Job): void {
    this.#current = job;
    const buffer = this.#buffer;
    const length = Math.min(DATA_BYTES, job.bytes.length - job.done);
    const offset = job.offset + job.done;
    new Uint8Array(buffer).set(job.bytes.subarray(job.done, job.done + length));
    job.done += length;
    const mustSync = job.done === job.bytes.length;
    const number = ++this.#lastRequest;
    const request: WriteRequest = { number, fd: job.fd, offset, length, mustSync, buffer };
    this.#worker.postMessage(request, [buffer]);
  }

  #finish({ number, buffer, failure }: WriteResponse): void {
    if (this.#failure !== undefined) return;
    const job = this.#current;
    if (job === undefined || number !== this.#lastRequest) {
      const awaited = job === undefined ? 'none' : `request ${this.#lastRequest}`;
      const message = `the WAL writer thread responded to request ${number}, but ${awaited} was pending`;
      void this.#stop(new Error(message));
      return;
    }
    this.#buffer = buffer;
    if (failure === undefined && job.done < job.bytes.length) {
      this.#start(job);
      return;
    }
    const next = this.#waiting.shift();
    this.#current = undefined;
    if (next === undefined) this.#worker.unref();
    else this.#start(next);
    if (failure !== undefined) {
      job.reject(Object.assign(new Error(failure.message), failure));
      return;
    }
    job.resolve();
    this.#onSynced?.((performance.now() - job.startMs) / 1_000);
  }

  /**
   * Pending writes fail only when the thread has exited. Before that, their callers could close a
   * descriptor that it still writes to, and another file could take its number. Never rejects.
   */
  async #stop(reason: Error): Promise<void> {
    this.#failure ??= reason;
    await this.#worker.terminate();
  }

  #rejectAll(): void {
    this.#failure ??= new Error('the WAL writer thread exited');
    const jobs = [this.#current, ...this.#waiting.splice(0)];
    this.#current = undefined;
    for (const job of jobs) job?.reject(this.#failure);
  }
}

/** Runs in the thread. It is sent as text, so it may use only its parameters and built-ins. */
function runDiskWorker(fs: typeof Fs, port: MessagePort): void {
  port.on('message', ({ number, fd, offset, length, mustSync, buffer }: WriteRequest) => {
    let failure: WriteResponse['failure'];
    try {
      const data = new Uint8Array(buffer);
      let written = 0;
      while (written < length) {
        written += fs.writeSync(fd, data, written, length - written, offset + written);
      }
      if (mustSync) fs.fdatasyncSync(fd);
    } catch (error) {
      const { code, errno, message } = error as Partial<NodeJS.ErrnoException>;
      failure = { code: code ?? 'EIO', errno, message: message ?? String(error) };
    }
    const response: WriteResponse = { number, buffer, failure };
    port.postMessage(response, [buffer]);
  });
}
