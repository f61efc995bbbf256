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
/** More than a flush itself leaves behind in the usual case, which is not worth another. */
const SAME_INDEX_BYTES_MIN = 64 * 1024;

/** After how much a flush is due. */
export interface FlushInterval {
  readonly flushBytes: number;
  readonly flushEntries: number;
}

/** Runs flushes. Each starts between two applies, and finishes concurrently with later ones. */
export class Flusher {
  /** How many flushes have begun. */
  begunCount = 0;
  readonly #engine: KvEngine;
  readonly #faults: FaultPoint;
  readonly #due: FlushInterval;
  readonly #writer = new RecordWriter();
  #flushed: FlushedRecord;
  #trimmedFrom = journalKey(0);
  #begun: Pick<AppliedRecord, 'index' | 'fold'>;
  #ending: Promise<void> = Promise.resolve();

  constructor(options: {
    readonly engine: KvEngine;
    readonly flushed: FlushedRecord;
    readonly faults: FaultPoint;
    readonly due: FlushInterval;
  }) {
    this.#due = options.due;
    this.#engine = options.engine;
    this.#flushed = options.flushed;
    this.#begun = options.flushed;
    this.#faults = options.faults;
  }

  get flushed(): FlushedRecord {
    return this.#flushed;
  }

  /** Like {@link begin}, if enough was written since the latest flush began. */
  beginIfDue(applied: AppliedRecord): Promise<void> | undefined {
    const { flushBytes, flushEntries } = this.#due;
    const entries = applied.index - this.#begun.index;
    const isDue = this.#engine.unflushedBytes >= flushBytes || entries >= flushEntries;
    return isDue ? this.begin(applied) : undefined;
  }

  /** Resolves when background work may write without making {@link begin} wait for long. */
  async room(): Promise<void> {
    if (this.#engine.unflushedBytes >= this.#due.flushBytes / 2) await this.#ending;
  }

  /**
   * Starts a flush of everything applied, and resolves when applies may resume. It first waits for
   * the previous flush, since the engine has room for the writes of only one, and fails if that
   * did. `flush` replaces the engine's, and runs even if nothing was written.
   */
  async begin(applied: AppliedRecord, flush?: KvEngine['flush']): Promise<void> {
    assert(applied.index >= this.#begun.index, 'the applied index never falls');
    await this.#ending;
    // Sweeps and compaction write without advancing the index.
    const isSame = applied.index === this.#begun.index && applied.fold === this.#begun.fold;
    const engine = this.#engine;
    if (flush === undefined && isSame && engine.unflushedBytes < SAME_INDEX_BYTES_MIN) return;
    this.#begun = applied;
    this.begunCount += 1;
    await new Promise<void>((resolve, reject) => {
      const flushing = flush ? flush(resolve) : engine.flush(resolve);
      this.#ending = flushing.then(() => this.#finish(applied));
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
    await this.#trimJournal(Math.min(before, index - 1));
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
