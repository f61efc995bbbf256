/**
 * Advances `durableAppliedIndex` (S4). The engine moves all writes into files that survive a power
 * cut, then `meta.flushed` records the index, up to which the Raft log may be released (R40). The
 * check at open starts at `meta.flushed`, so the journal is kept from the previous flush on.
 *
 * Each flush holds a thread until LevelDB's running merge ends, so only a few may wait. A further
 * one is postponed: writes go on, LevelDB starts logs by itself, and the Raft log grows.
 */
import { assert } from '../../base/assert';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { Flush, KvEngine } from '../engine';
import { isCorruption, type StoreError } from '../errors';
import {
  journalKey,
  putFlushed,
  RecordWriter,
  type AppliedRecord,
  type FlushedRecord,
} from '../mvcc';
import type { StoreTuning } from '../tuning';
import type { ChoreQueue } from './chore-queue';

/** The parts of a state that its flusher works on. */
export interface FlusherOptions {
  readonly engine: KvEngine;
  /** Serializes work with the state's applies. */
  readonly serial: ChoreQueue;
  readonly faults: FaultPoint;
  readonly tuning: StoreTuning;
  readonly applied: () => AppliedRecord;
  readonly isClosed: () => boolean;
  /** See `StateStoreOptions.onFlushDamage`. */
  readonly onFlushDamage?: ((error: StoreError) => void) | undefined;
}

/** Runs flushes. Each starts between two applies, and finishes concurrently with later ones. */
export class Flusher {
  readonly #options: FlusherOptions;
  readonly #engine: KvEngine;
  readonly #writer = new RecordWriter();
  /** Each flush serves the oldest, so that flushes without a pause cannot starve one. */
  readonly #requests = new Set<Flush | undefined>();
  #flushed: FlushedRecord;
  #trimmedFrom = journalKey(0);
  #begun: Pick<AppliedRecord, 'index'>;
  #ending: Promise<void> = Promise.resolve();
  /** A flush has met corruption, which the owner knows. Every later one would fail with it. */
  #isDamaged = false;

  constructor(options: FlusherOptions, flushed: FlushedRecord) {
    this.#options = options;
    this.#engine = options.engine;
    this.#flushed = flushed;
    this.#begun = flushed;
  }

  /** Bytes written since the last flush, which the next start would have to check. */
  get unflushedBytes(): number {
    return this.#engine.unflushedBytes;
  }

  get flushed(): FlushedRecord {
    return this.#flushed;
  }

  /**
   * Like {@link begin}, if enough was written since the latest flush began. One that would wait for
   * a merge stays due, which only keeps the Raft log longer.
   */
  beginIfDue(applied: AppliedRecord): Promise<void> | undefined {
    const { flushBytes, flushEntries } = this.#options.tuning;
    const entries = applied.index - this.#begun.index;
    const isDue = this.#engine.unflushedBytes >= flushBytes || entries >= flushEntries;
    if (!isDue || this.#isDamaged || this.#engine.flushBlocker !== undefined) return undefined;
    return this.begin(applied).catch(this.#unlessDamaged);
  }

  /** Resolves when background work may write without making {@link begin} wait for long. */
  async room(): Promise<void> {
    if (this.#engine.unflushedBytes < this.#options.tuning.flushBytes / 2) return;
    await this.#ending;
    await this.#engine.flushBlocker;
  }

  /**
   * Flushes everything applied, unless the state closes first. It waits outside the state's queue,
   * so that applies pass. `flush` replaces the engine's, and runs even if nothing was written.
   * Callers that wait with the same one share it.
   */
  async request(flush?: Flush): Promise<void> {
    const { serial, applied, isClosed } = this.#options;
    const isWaiting = (): boolean => this.#requests.has(flush) && !isClosed();
    for (this.#requests.add(flush); isWaiting();) {
      const ending = this.#ending;
      await ending;
      await this.#engine.flushBlocker;
      await serial.run(async () => {
        if (this.#ending === ending && isWaiting()) await this.begin(applied());
      });
    }
    await this.#ending;
  }

  /**
   * Starts a flush of everything applied, and resolves when applies may resume. It first waits for
   * the previous flush, since the engine has room for the writes of only one, and fails if that
   * did. The caller holds the state's queue.
   */
  async begin(applied: AppliedRecord): Promise<void> {
    assert(applied.index >= this.#begun.index, 'the applied index never falls');
    await this.#ending;
    const [flush] = this.#options.isClosed() ? [] : this.#requests;
    this.#requests.delete(flush);
    // Compaction writes without advancing the index.
    const isSame = applied.index === this.#begun.index;
    const engine = this.#engine;
    const isSmall = engine.unflushedBytes < this.#options.tuning.sameIndexFlushBytesMin;
    if (flush === undefined && isSame && isSmall) return;
    this.#begun = applied;
    await new Promise<void>((resolve, reject) => {
      const flushing = flush ? flush(resolve) : engine.flush(resolve);
      this.#ending = flushing.then(() => this.#finish(applied));
      this.#ending.catch((error: unknown) => this.#noteDamage(error));
      this.#ending.catch(reject);
    });
  }

  /** Resolves when the running flush, if any, has finished. */
  async idle(): Promise<void> {
    await this.#ending.catch(this.#unlessDamaged);
  }

  /** Flushes what a closed state has applied. */
  async last(): Promise<void> {
    const { serial, applied } = this.#options;
    await serial.run(() => this.begin(applied()).catch(this.#unlessDamaged));
    await this.idle();
  }

  #noteDamage(error: unknown): void {
    const { onFlushDamage } = this.#options;
    if (onFlushDamage === undefined || !isCorruption(error)) return;
    this.#isDamaged = true;
    onFlushDamage(error);
  }

  readonly #unlessDamaged = (error: unknown): void => {
    if (!this.#isDamaged) throw error;
  };

  async #finish(applied: AppliedRecord): Promise<void> {
    await this.#options.faults('flushBeforeMeta');
    const { index, term, revision, tablesCrc, link } = applied;
    const flushed = { index, term, revision, tablesCrc, link };
    const batch = this.#engine.batch();
    putFlushed(this.#writer, batch, flushed);
    await batch.write();
    const before = this.#flushed.index;
    this.#flushed = flushed;
    await this.#trimJournal(Math.min(before, index - 1));
  }

  async #trimJournal(throughIndex: number): Promise<void> {
    const range = { start: this.#trimmedFrom, end: journalKey(throughIndex + 1) };
    const iterator = this.#engine.iterate(range);
    try {
      for (;;) {
        const old = await iterator.next(this.#options.tuning.journalTrimRecords);
        if (old.length === 0) return;
        const batch = this.#engine.batch();
        for (const { key } of old) batch.delete(key);
        await batch.write();
        this.#trimmedFrom = old.at(-1)?.key ?? this.#trimmedFrom;
      }
    } finally {
      await iterator.close();
    }
  }
}
