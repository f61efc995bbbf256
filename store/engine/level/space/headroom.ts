/**
 * Keeps LevelDB from meeting a full disk, after which it fails every write (S66).
 *
 *   free space for the write and its flush ... go on
 *   less: *low* .............................. the owner stops taking writes, and frees what it can
 *   too little for the write itself .......... wait
 *
 * So the writes that were committed before the disk filled can usually still be applied, which
 * linearizable reads depend on.
 */
import { mark } from '../../../../base/mark';
import { delay, type Cancel } from '../../../../base/ports/clock';
import type { StoreTuning } from '../../../tuning';
import type { ShortageHandler } from '../../engine-set';

const POLL_MS = 100;
/**
 * The interval of idle checks, so that a member does not forward writes that it could not apply.
 */
const IDLE_POLL_MS = 1_000;

/** The disk and database that a {@link Headroom} watches. */
export interface HeadroomOptions {
  readonly handler: ShortageHandler;
  readonly limits: StoreTuning['headroom'];
  readonly freeBytes: () => Promise<number>;
  readonly unflushedBytes: () => number;
}

/** The free space of one database. Each wait ends early when the handler's signal aborts. */
export class Headroom {
  readonly #options: HeadroomOptions;
  #low: Promise<void> | undefined;
  #cancelPoll: Cancel = () => undefined;

  constructor(options: HeadroomOptions) {
    this.#options = options;
    this.#pollLater();
  }

  close(): void {
    this.#cancelPoll();
  }

  /** Set while space is low, and resolves after that. */
  get low(): Promise<void> | undefined {
    return this.#low;
  }

  /** Whether a write of `bytes` fits now. */
  fitsWrite(bytes: number): Promise<boolean> {
    return this.#fits(bytes, bytes + this.#options.unflushedBytes());
  }

  /** Whether the table of a flush fits now. */
  fitsFlush(): Promise<boolean> {
    const bytes = this.#options.unflushedBytes();
    return this.#fits(bytes, bytes);
  }

  /** Resolves once `fits` does with true, or else throws `ENOSPC`. */
  async waitUntil(fits: () => Promise<boolean>): Promise<void> {
    const { clock, signal } = this.#options.handler;
    while (!(await fits())) {
      if (signal.aborted) {
        throw Object.assign(new Error('no space left on device for the state'), { code: 'ENOSPC' });
      }
      await delay(clock, POLL_MS, signal);
    }
  }

  #pollLater(): void {
    const { clock, signal } = this.#options.handler;
    this.#cancelPoll = clock.after(IDLE_POLL_MS, () => {
      if (signal.aborted) return;
      this.#pollLater();
      if (this.#low === undefined) this.fitsWrite(0).catch(() => undefined);
    });
  }

  async #fits(bytes: number, bytesWithFlush: number): Promise<boolean> {
    const { lowBytes, floorBytes } = this.#options.limits;
    const free = await this.#options.freeBytes();
    if (free < bytesWithFlush + lowBytes) {
      this.#low ??= this.#stayLow(free, bytes).finally(() => (this.#low = undefined));
    }
    return free >= bytes + floorBytes;
  }

  async #stayLow(freeBytes: number, waitingBytes: number): Promise<void> {
    const { handler, unflushedBytes, limits } = this.#options;
    const { clock, signal } = handler;
    const resumeBytes = (): number => Math.max(waitingBytes, unflushedBytes()) + limits.resumeBytes;
    mark('free space low');
    const end = handler.begin(`${freeBytes} bytes are free, and ${resumeBytes()} are required`);
    for (let free = 0; free < resumeBytes() && !signal.aborted;) {
      await delay(clock, POLL_MS, signal);
      // The next write reports a disk that fails.
      free = await this.#options.freeBytes().catch(() => Infinity);
    }
    end();
  }
}
