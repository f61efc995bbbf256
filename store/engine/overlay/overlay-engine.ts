/**
 * Keeps small unsynced batches in memory, and writes many of them to the base engine as one (S8).
 * The WAL has already made them durable, so a response need not wait for LevelDB's thread.
 *
 *   write ──> open layer ──(full, or after a delay)──> draining layer ──one batch──> base
 *   read  ──> open layer, then draining layer, then base
 *
 * Layers reach the base whole and in order, and a synced or large batch waits for them. A crash
 * therefore loses a suffix of the unsynced batches, as `engine.ts` allows, and Raft applies those
 * entries again. After a failed drain its layer stays readable and every write fails.
 *
 * A base that is corrupt may take no more writes. They then stay here and only flushes fail, so the
 * WAL keeps them, and the member can still apply its alarm (S7).
 */
import { copyBytes } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import { noFaults, type FaultPoint } from '../../../base/ports/fault-point';
import { isCorruption, type StoreError } from '../../errors';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import {
  batchOf,
  ChangeBatch,
  type Change,
  type Changes,
  type ChangeWriter,
} from '../change-batch';
import type {
  EngineBatch,
  EngineIterator,
  EngineRange,
  Flush,
  KvEngine,
  ReclaimOptions,
} from '../engine';
import { Layer } from './layer';
import { iterateWith } from './merged-iterator';

/** What an overlay needs besides its base. */
export interface OverlayOptions {
  readonly clock: Clock;
  readonly limits?: StoreTuning['overlay'];
  /** Steps: `overlayBeforeDrain`, `overlayAfterDrain`. */
  readonly faults?: FaultPoint | undefined;
  /** Called on a failed drain, for which no write may be waiting. */
  readonly onFailure?: (error: unknown) => void;
}

/** An engine whose small writes resolve before its base has them. */
export class OverlayEngine implements KvEngine {
  readonly base: KvEngine;
  readonly #clock: Clock;
  readonly #limits: StoreTuning['overlay'];
  readonly #faults: FaultPoint;
  readonly #onFailure: OverlayOptions['onFailure'];
  readonly #writer: ChangeWriter;
  #open = new Layer();
  #draining: Layer | undefined;
  /** The last drain. Once it has failed, so do all later ones. */
  #drained: Promise<void> = Promise.resolve();
  #hasFailed = false;
  /** Why the base takes no writes, if that is corruption. */
  #refusal: StoreError | undefined;
  #deferredWrites = 0;
  #cancelTimer: Cancel | undefined;
  /** Set from `syncSoon` until that sync is queued. */
  #cancelSync: Cancel | undefined;
  /** Whether the next drain that starts must sync. */
  #isSyncDue = false;

  constructor(base: KvEngine, options: OverlayOptions) {
    const { clock, limits = DEFAULT_TUNING.overlay, faults = noFaults, onFailure } = options;
    this.base = base;
    this.#clock = clock;
    this.#limits = limits;
    this.#faults = faults;
    this.#onFailure = onFailure;
    this.#writer = {
      tryWrite: (batch) => isSmall(batch, limits) && this.#tryDefer(batch),
      write: (batch, { sync = false }) =>
        sync || !isSmall(batch, limits) ? this.#writeThrough(batch, sync) : this.#defer(batch),
    };
  }

  get location(): string {
    return this.base.location;
  }

  get unflushedBytes(): number {
    return this.base.unflushedBytes + this.#open.bytes;
  }

  get flushBlocker(): Promise<void> | undefined {
    return this.base.flushBlocker;
  }

  get prefersGetMany(): boolean | undefined {
    return this.base.prefersGetMany;
  }

  get isVerifying(): boolean | undefined {
    return this.base.isVerifying;
  }

  get damage(): StoreError | undefined {
    return this.base.damage ?? this.#refusal;
  }

  get space(): KvEngine['space'] {
    return this.base.space;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    const change = this.#find(key);
    return change === undefined ? this.base.getSync(key) : valueOf(change);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const changes = keys.map((key) => this.#find(key));
    const values = await this.base.getMany(keys);
    return changes.map((change, at) => (change === undefined ? values[at] : valueOf(change)));
  }

  iterate(range: EngineRange): EngineIterator {
    const oldestFirst = [...(this.#draining?.lastChanges() ?? []), ...this.#open.lastChanges()];
    return iterateWith(this.base, range, oldestFirst);
  }

  batch(): EngineBatch {
    return new ChangeBatch(this.#writer);
  }

  syncSoon(): void {
    this.#cancelSync ??= this.#clock.after(this.#limits.syncDelayMs, () => void this.#drainAll());
  }

  async flush(onRoom?: () => void): Promise<void> {
    await this.#drainForFlush();
    await this.base.flush(onRoom);
  }

  reclaim(range: EngineRange, options: ReclaimOptions = {}): Promise<void> {
    const { runFlush = (flush: Flush) => flush() } = options;
    return this.base.reclaim(range, {
      ...options,
      runFlush: (flush, piece) =>
        runFlush((onRoom) => this.#drainForFlush().then(() => flush(onRoom)), piece),
    });
  }

  async checkRoomToRewrite(kept: EngineRange): Promise<void> {
    await this.base.checkRoomToRewrite?.(kept);
  }

  async replacedFiles(): Promise<readonly string[]> {
    return (await this.base.replacedFiles?.()) ?? [];
  }

  pieceBytes(): Promise<number> {
    return this.base.pieceBytes();
  }

  checkFiles(pause: (bytes: number) => Promise<void>): Promise<number> {
    return this.base.checkFiles(pause);
  }

  async verified(pause?: (bytes: number) => Promise<void>): Promise<void> {
    await this.base.verified?.(pause);
  }

  async sizeBytes(range?: EngineRange): Promise<number> {
    const deferred = range === undefined ? this.#open.bytes + (this.#draining?.bytes ?? 0) : 0;
    return (await this.base.sizeBytes(range)) + deferred;
  }

  /** Drains, so that the base can be closed. What fails to drain is lost as in a crash. */
  async settle(): Promise<void> {
    await this.#drainAll().catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.settle();
    await this.base.close();
  }

  #tryDefer(batch: Changes): boolean {
    const { bytes, keyCount } = this.#open;
    if (this.#hasFailed || bytes + batch.bytes >= this.#limits.layerBytes) return false;
    if (keyCount + batch.changes.length >= this.#limits.layerKeys) return false;
    this.#open.add(batch);
    this.#cancelTimer ??= this.#clock.after(this.#limits.delayMs, () => void this.#drain());
    return true;
  }

  async #defer(batch: Changes): Promise<void> {
    if (this.#hasFailed) return this.#drained;
    if (this.#tryDefer(batch)) {
      if (++this.#deferredWrites % this.#limits.writesPerYield === 0) await delay(this.#clock, 0);
      return;
    }
    this.#open.add(batch);
    mark('overlay layer full');
    // Waiting for the previous drain bounds the memory.
    const previous = this.#drained;
    void this.#drain();
    await previous;
  }

  async #writeThrough(batch: Changes, sync: boolean): Promise<void> {
    await this.#drain();
    if (!(await this.#writeToBase(batch.changes, sync))) this.#open.add(batch);
  }

  /** Resolves with false if the base is corrupt, and has not taken the changes. */
  async #writeToBase(changes: Iterable<Change>, sync: boolean): Promise<boolean> {
    if (this.#refusal !== undefined) return false;
    try {
      await batchOf(this.base, changes).write({ sync });
      return true;
    } catch (error) {
      if (!isCorruption(error)) throw error;
      this.#refusal = error;
      return false;
    }
  }

  async #drainForFlush(): Promise<void> {
    await this.#drainAll();
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  /** Drains, with the sync that `syncSoon` has asked for. No timer writes to the base after it. */
  #drainAll(): Promise<void> {
    this.#isSyncDue ||= this.#cancelSync !== undefined;
    this.#cancelSync?.();
    this.#cancelSync = undefined;
    return this.#drain();
  }

  /** Resolves when the base has all earlier writes. */
  #drain(): Promise<void> {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#open.isEmpty && !this.#isSyncDue) return this.#drained;
    this.#drained = this.#drained.then(() => this.#drainOpenLayer());
    this.#drained.catch((error: unknown) => {
      this.#hasFailed = true;
      this.#onFailure?.(error);
    });
    return this.#drained;
  }

  async #drainOpenLayer(): Promise<void> {
    const layer = this.#open;
    const sync = this.#isSyncDue;
    if ((layer.isEmpty && !sync) || this.#refusal !== undefined) return;
    this.#isSyncDue = false;
    this.#draining = layer;
    this.#open = new Layer();
    await this.#faults('overlayBeforeDrain');
    if (!(await this.#writeToBase(layer.lastChanges(), sync))) return;
    await this.#faults('overlayAfterDrain');
    this.#draining = undefined;
  }

  #find(key: Uint8Array): Change | undefined {
    return this.#open.find(key) ?? this.#draining?.find(key);
  }
}

function isSmall({ changes, bytes }: Changes, limits: StoreTuning['overlay']): boolean {
  return bytes <= limits.batchBytes && changes.length <= limits.batchChanges;
}

function valueOf({ value }: Change): Uint8Array | undefined {
  return value && copyBytes(value);
}
