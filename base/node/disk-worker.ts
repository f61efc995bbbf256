/**
 * The one thread that makes log writes durable: synchronous write, then fdatasync (R91). Libuv's
 * pool has four threads by default and LevelDB reads on them: four slow reads there would delay an
 * acknowledgement, and so cause an election. Synchronous calls are also cheaper: no queue, no
 * second trip between threads.
 *
 * A request costs one memory copy into shared memory and one futex wake; the response is one
 * message. Measured on 2 cores with Node 20, 300 B a batch: 40 µs CPU on both threads together
 * including the write, without the sync (a message each way: 48 to 57 µs).
 *
 *   control[0]  number of the last request: the worker sleeps on it
 *   control[1]  descriptor      control[2]  bytes used of the data block
 *   control[3]  offset, low 32 bits          control[4]  offset, high bits
 *   control[5]  1: sync after the write
 */
import type * as Fs from 'node:fs';
import { Worker } from 'node:worker_threads';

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

/** Writes and syncs on a dedicated thread, one request at a time. */
export class DiskWorker {
  readonly #control = new Int32Array(new SharedArrayBuffer(6 * 4));
  readonly #data = new Uint8Array(new SharedArrayBuffer(DATA_BYTES));
  readonly #worker: Worker;
  readonly #waiting: Job[] = [];
  readonly #onSynced: ((seconds: number) => void) | undefined;
  #current: Job | undefined;
  #failure: Error | undefined;

  /** `onSynced` gets the duration of each write. */
  constructor(onSynced?: (seconds: number) => void) {
    this.#onSynced = onSynced;
    // The thread's code is the text of one self-contained function, so that it starts in
    // milliseconds and needs no path to itself, compiled or not.
    this.#worker = new Worker(
      `(${runDiskWorker.toString()})(require('node:fs'), require('node:worker_threads'))`,
      {
        eval: true,
        name: 'disk',
        execArgv: [],
        workerData: { control: this.#control, data: this.#data },
        resourceLimits: { maxOldGenerationSizeMb: 16, maxYoungGenerationSizeMb: 1, stackSizeMb: 1 },
      },
    );
    this.#worker.on(
      'message',
      (answer: { readonly code: string; readonly message: string } | null) => this.#finish(answer),
    );
    this.#worker.on('error', (error) => this.#fail(error));
    this.#worker.on('exit', () => this.#fail(new Error('the WAL writer thread exited')));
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
  async close(): Promise<void> {
    this.#fail(new Error('the disk was closed'));
    await this.#worker.terminate();
  }

  #start(job: Job): void {
    this.#current = job;
    const control = this.#control;
    const length = Math.min(DATA_BYTES, job.bytes.length - job.done);
    const offset = job.offset + job.done;
    this.#data.set(
      length === job.bytes.length ? job.bytes : job.bytes.subarray(job.done, job.done + length),
    );
    job.done += length;
    control[1] = job.fd;
    control[2] = length;
    control[3] = offset | 0;
    control[4] = Math.floor(offset / 2 ** 32);
    control[5] = job.done === job.bytes.length ? 1 : 0;
    Atomics.add(control, 0, 1);
    Atomics.notify(control, 0);
  }

  #finish(answer: { readonly code: string; readonly message: string } | null): void {
    const job = this.#current;
    if (job === undefined) return;
    if (answer === null && job.done < job.bytes.length) {
      this.#start(job);
      return;
    }
    const next = this.#waiting.shift();
    this.#current = undefined;
    if (next === undefined) this.#worker.unref();
    else this.#start(next);
    if (answer === null) job.resolve();
    else job.reject(Object.assign(new Error(answer.message), { code: answer.code }));
    if (answer === null) this.#onSynced?.((performance.now() - job.startMs) / 1_000);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    const jobs = [this.#current, ...this.#waiting.splice(0)];
    this.#current = undefined;
    for (const job of jobs) job?.reject(this.#failure);
  }
}

/** Runs in the thread. It is sent as text, so it may use only its parameters and built-ins. */
function runDiskWorker(
  fs: typeof Fs,
  threads: {
    readonly workerData: { readonly control: Int32Array; readonly data: Uint8Array };
    readonly parentPort: { postMessage(answer: unknown): void };
  },
): void {
  const { control, data } = threads.workerData;
  let seen = 0;
  for (;;) {
    Atomics.wait(control, 0, seen);
    seen = Atomics.load(control, 0);
    let answer: { code: string; message: string } | null = null;
    try {
      const fd = control[1] as number;
      const length = control[2] as number;
      const at = ((control[3] as number) >>> 0) + (control[4] as number) * 4294967296;
      let written = 0;
      while (written < length) {
        written += fs.writeSync(fd, data, written, length - written, at + written);
      }
      if (control[5] === 1) fs.fdatasyncSync(fd);
    } catch (error) {
      const failure = error as { code?: string; message?: string };
      answer = { code: failure.code ?? 'EIO', message: failure.message ?? String(error) };
    }
    threads.parentPort.postMessage(answer);
  }
}
