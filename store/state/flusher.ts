/**
 * Advances `durableAppliedIndex` (S4). The engine moves all writes into files that survive a power
 * cut, then `meta.flushed` records the index, up to which the Raft log may be released (R40). The
 * check at open starts at `meta.flushed`, so the journal is kept from the previous flush on.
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

/** Runs flushes. Each starts between two applies, and finishes concurrently with later ones. */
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

  /** The applied index of the latest flush, finished or not. */
  get begunIndex(): number {
    return this.#begunIndex;
  }

  /**
   * Starts a flush of everything applied, and resolves when applies may resume. It first waits for
   * the previous flush, since the engine has room for the writes of only one, and fails if that
   * did.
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

  /** Resolves when the running flush, if any, has finished. */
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
