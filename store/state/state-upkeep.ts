/** State maintenance: scrubbing, reclaiming space, and marking a state as corrupt. */
import type { Serial } from '../../base/async/serial';
import type { KvEngine } from '../engine';
import { storeError, type StoreError } from '../errors';
import type { Revision } from '../kv';
import { NAMESPACE, namespaceBounds, putDamaged, RecordWriter, type AppliedRecord } from '../mvcc';
import type { Compactor } from './compactor';
import type { Flusher } from './flusher';
import { scrubState } from './integrity/scrub';
import type { Reclaimer } from './reclaimer';
import type { StateExport } from './snapshot/state-export';
import type { Sweeper } from './sweep/sweeper';

/** The parts of a state that it works on. */
export interface StateUpkeepOptions {
  readonly serial: Serial;
  readonly flusher: Flusher;
  readonly isClosed: () => boolean;
  readonly engine: KvEngine;
  readonly compactor: Compactor;
  readonly sweeper: Sweeper;
  readonly reclaimer: Reclaimer;
  readonly export: () => StateExport;
  readonly applied: () => AppliedRecord;
}

/** The namespaces that hold the values and their history. */
const RECLAIMED = [NAMESPACE.history, NAMESPACE.revisionLog, NAMESPACE.current].map(
  namespaceBounds,
);

/** The maintenance operations of one `StateStore`. */
export class StateUpkeep {
  /** An upper bound of what puts and leases have added to the state's size since it was opened. */
  grownBytes = 0;
  readonly #options: StateUpkeepOptions;
  /** What earlier runs removed but did not reclaim, as estimated by the first scrub. */
  #inheritedBytes: number | undefined;

  constructor(options: StateUpkeepOptions) {
    this.#options = options;
  }

  /**
   * Verifies the engine's files and the whole current state, and fails with `STORE_CORRUPT` on a
   * mismatch. Calls `pause` after each piece, and resolves with the bytes read.
   */
  async scrub(pause: (bytes: number) => Promise<void>): Promise<number> {
    const { engine, reclaimer } = this.#options;
    const fileBytes = await this.#unlessReplaced(engine.checkFiles(pause));
    this.#throwIfReplaced();
    const source = this.#options.export();
    const scrub = { source, isRetry: reclaimer.scrub !== undefined, isHurried: false };
    reclaimer.scrub = scrub;
    const paced = (bytes: number): Promise<void> => pause(scrub.isHurried ? 0 : bytes);
    const stateBytes = await scrubState(source, engine.location, paced);
    reclaimer.scrub = undefined;
    this.#inheritedBytes ??= Math.max(0, fileBytes - stateBytes - this.removedBytes());
    return fileBytes + stateBytes;
  }

  /** See {@link Reclaimer.unpin}. */
  unpin(): void {
    this.#options.reclaimer.unpin();
  }

  /** See {@link Reclaimer.freeUnpinned}. */
  freeUnpinned(): void {
    this.#options.reclaimer.freeUnpinned();
  }

  /** See `KvEngine.checkUsedFiles`. */
  checkUsedFiles(pause: (bytes: number) => Promise<void>): Promise<number> {
    return this.#unlessReplaced(this.#options.engine.checkUsedFiles(pause));
  }

  /** The files of a replaced state are being deleted, which is not corruption. */
  #unlessReplaced(check: Promise<number>): Promise<number> {
    return check.finally(() => this.#throwIfReplaced());
  }

  #throwIfReplaced(): void {
    if (!this.#options.isClosed()) return;
    throw storeError('STORE_STOPPED', 'Read aborted: the state was replaced');
  }

  /** The revision up to which physical compaction has finished. */
  compactDone(): Revision {
    return this.#options.compactor.compactDone;
  }

  /** An estimate of the bytes that compaction has removed. It only grows. */
  removedBytes(): number {
    const { compactor, sweeper } = this.#options;
    return compactor.removedBytes + sweeper.removedBytes + (this.#inheritedBytes ?? 0);
  }

  /** Bytes written since the last flush, which the next start would have to check. */
  get unflushedBytes(): number {
    return this.#options.engine.unflushedBytes;
  }

  /** Flushes the state, unless it was closed or replaced. */
  async flush(): Promise<void> {
    await this.#options.flusher.request();
  }

  /** Frees the space of removed records, while applies and reads continue. */
  async reclaim(): Promise<void> {
    for (const bounds of RECLAIMED) await this.#options.reclaimer.run(bounds, 'reclaim');
  }

  /** Like {@link reclaim}, but rewrites every table. */
  async rewrite(): Promise<void> {
    for (const bounds of RECLAIMED) await this.#options.reclaimer.run(bounds, 'rewrite');
  }

  /** Durably marks the state as corrupt, so that every later open fails (S7). */
  async condemn({ message }: StoreError): Promise<void> {
    const { engine, serial } = this.#options;
    const write = async (): Promise<void> => {
      const batch = engine.batch();
      putDamaged(new RecordWriter(), batch, message);
      await batch.write({ sync: true });
    };
    // After a failed apply the queue runs nothing more, so write directly.
    await serial.run(write).catch(write);
  }
}
