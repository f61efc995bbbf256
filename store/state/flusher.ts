/**
 * Moves `durableAppliedIndex` (S4): the engine moves all that was written into files that no power
 * cut takes back, then `meta.flushed` says up to where; the log may be released up to there (R40).
 * The open check starts at `meta.flushed`, so the journal is kept from the flush before it.
 */
import { assert } from '../../base/assert';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { KvEngine } from '../engine';
import {
  journalKey,
  putFlushed,
  RecordWriter,
  type AppliedRecord,
  type FlushedRecord,
} from '../mvcc';

/** Journal records removed at once: 1 ms. */
const JOURNAL_TRIM = 500;

/** Flushes: begins between two applies, and goes on beside them. */
export class Flusher {
  readonly #engine: KvEngine;
  readonly #faults: FaultPoint;
  readonly #writer = new RecordWriter();
  #flushed: FlushedRecord;
  #trimmedFrom = journalKey(0);
  #begunIndex: number;
  #ending: Promise<void> = Promise.resolve();

  constructor(options: {
    readonly engine: KvEngine;
    readonly flushed: FlushedRecord;
    readonly faults: FaultPoint;
  }) {
    this.#engine = options.engine;
    this.#flushed = options.flushed;
    this.#begunIndex = options.flushed.index;
    this.#faults = options.faults;
  }

  get flushed(): FlushedRecord {
    return this.#flushed;
  }

  /** Up to where the last flush goes, be it done or not. */
  get begunIndex(): number {
    return this.#begunIndex;
  }

  /**
   * Begins a flush of all that is applied, and resolves when applies may go on. Waits for the one
   * before: the engine has room for what comes during one. Fails if that one failed.
   */
  async begin(applied: AppliedRecord): Promise<void> {
    assert(applied.index >= this.#begunIndex, 'the applied index never falls');
    await this.#ending;
    if (applied.index === this.#begunIndex) return;
    this.#begunIndex = applied.index;
    await new Promise<void>((resolve, reject) => {
      this.#ending = this.#engine.flush(resolve).then(() => this.#finish(applied));
      this.#ending.catch(reject);
    });
  }

  /** Resolves when all that was begun is done. */
  async idle(): Promise<void> {
    await this.#ending;
  }

  async #finish(applied: AppliedRecord): Promise<void> {
    await this.#faults('flushBeforeMeta');
    const { index, term, revision, fold, link } = applied;
    const flushed = { index, term, revision, fold, link };
    const batch = this.#engine.batch();
    putFlushed(this.#writer, batch, flushed);
    await batch.write();
    const before = this.#flushed.index;
    this.#flushed = flushed;
    await this.#trimJournal(before);
  }

  async #trimJournal(throughIndex: number): Promise<void> {
    const range = { start: this.#trimmedFrom, end: journalKey(throughIndex + 1) };
    const iterator = this.#engine.iterate(range, { keysOnly: true });
    try {
      for (;;) {
        const old = await iterator.next(JOURNAL_TRIM);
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
