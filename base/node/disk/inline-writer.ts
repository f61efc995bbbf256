/**
 * Writes the log of a member without peers. It has no election to lose, so it syncs on its own
 * thread while that keeps no request waiting. This spares its start a thread, and a lone writer two
 * trips between threads. Otherwise it uses `disk-worker.ts`, as every other member does.
 */
import { fdatasyncSync, writeSync } from 'node:fs';
import { DiskWorker } from './disk-worker';

/** A start and a short program need no more, so these writes need no thread. */
const FIRST_WRITES = 8;
/** After another request than a write's own, more are expected for this long. */
const COMPANY_MS = 100;
/** Beside a sync this slow, the trips do not count, and an unexpected read would notice. */
const SLOW_MS = 1;
/** One slow sync may be chance. Also the most writes in a row that no request has caused. */
const IN_A_ROW = 3;

/** What an {@link InlineWriter} observes. */
export interface InlineWriterOptions {
  /** How many messages of clients the member has received so far. */
  readonly requests: () => number;
  /** Whether the store has a lease. One stalled sync would keep its renewals out, and end it. */
  readonly hasLeases: () => boolean;
  readonly nowMs: () => number;
}

/** Like a `DiskWorker`, whose thread it starts on demand. */
export class InlineWriter {
  readonly #options: InlineWriterOptions;
  #thread: DiskWorker | undefined;
  #pending = 0;
  #writes = 0;
  #requests = 0;
  #companyUntilMs = -Infinity;
  #slowInARow = 0;
  #unaskedInARow = 0;

  constructor(options: InlineWriterOptions) {
    this.#options = options;
  }

  /** Writes all of `bytes` at `offset` and syncs, after all earlier writes. */
  async writeAndSync(fd: number, offset: number, bytes: Uint8Array): Promise<void> {
    const { nowMs } = this.#options;
    const startMs = nowMs();
    if (this.#mayBlock(startMs)) writeInline(fd, offset, bytes);
    else await this.#writeInThread(fd, offset, bytes);
    this.#slowInARow = nowMs() - startMs > SLOW_MS ? this.#slowInARow + 1 : 0;
  }

  /** Stops the thread; pending writes fail. */
  async close(): Promise<void> {
    await this.#thread?.close();
  }

  async #writeInThread(fd: number, offset: number, bytes: Uint8Array): Promise<void> {
    this.#pending += 1;
    try {
      this.#thread ??= new DiskWorker();
      await this.#thread.writeAndSync(fd, offset, bytes);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_WORKER_INIT_FAILED') throw error;
      // The thread never ran, as when the program has used up its descriptors. A later one may.
      this.#thread = undefined;
      writeInline(fd, offset, bytes);
    } finally {
      this.#pending -= 1;
    }
  }

  #mayBlock(nowMs: number): boolean {
    const requests = this.#options.requests();
    const arrived = requests - this.#requests;
    this.#requests = requests;
    if (this.#options.hasLeases()) return false;
    if (++this.#writes <= FIRST_WRITES) return this.#pending === 0;
    if (arrived > 1) this.#companyUntilMs = nowMs + COMPANY_MS;
    // The member's own writes, as of expiries, would never let the event loop turn.
    this.#unaskedInARow = arrived === 0 ? this.#unaskedInARow + 1 : 0;
    if (this.#pending > 0 || nowMs < this.#companyUntilMs) return false;
    return this.#slowInARow < IN_A_ROW && this.#unaskedInARow < IN_A_ROW;
  }
}

function writeInline(fd: number, offset: number, bytes: Uint8Array): void {
  for (let done = 0; done < bytes.length;) {
    done += writeSync(fd, bytes, done, bytes.length - done, offset + done);
  }
  fdatasyncSync(fd);
}
