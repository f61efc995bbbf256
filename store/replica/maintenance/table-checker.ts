/**
 * Verifies the engine's recently used files every few seconds, which bounds how long a corrupt
 * table can affect responses (S7). The scrubber covers the data that is not in use.
 */
import { hasCode } from '../../../base/error';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { isStoreError, type StoreError } from '../../errors';

export interface TableCheckerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** See `KvEngine.checkUsedFiles`. */
  readonly check: (pause: (bytes: number) => Promise<void>) => Promise<unknown>;
  /** Called once; no checks follow. */
  readonly onCorruption: (error: StoreError) => void;
}

const INTERVAL_MS = 5_000;
/** About 4 % of a core while a pass runs. */
const BYTES_PER_SECOND = 32 * 1024 * 1024;

/** Checks until it is stopped or finds corruption. */
export class TableChecker {
  readonly #options: TableCheckerOptions;
  readonly #stop = new AbortController();

  constructor(options: TableCheckerOptions) {
    this.#options = options;
  }

  /** Rejects only on a bug. */
  async run(): Promise<void> {
    const { clock, check } = this.#options;
    const { signal } = this.#stop;
    const pause = async (bytes: number): Promise<void> => {
      if (bytes > 0) await delay(clock, (1_000 * bytes) / BYTES_PER_SECOND, signal);
      signal.throwIfAborted();
    };
    for (;;) {
      await delay(clock, INTERVAL_MS, signal);
      if (signal.aborted) return;
      await check(pause).catch((error: unknown) => this.#onError(error));
    }
  }

  stop(): void {
    this.#stop.abort();
  }

  #onError(error: unknown): void {
    const { logger, onCorruption } = this.#options;
    if (this.#stop.signal.aborted || hasCode(error, 'STORE_STOPPED')) return;
    if (isStoreError(error)) {
      this.stop();
      logger.error('the state is corrupt', { reason: error.message });
      onCorruption(error);
    } else if (error instanceof Error && 'syscall' in error) {
      logger.warn('cannot verify table files', { cause: error.message });
    } else throw error;
  }
}
