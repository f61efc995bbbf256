/**
 * One member's log: the stable part and the unstable tail as one sequence, with the three positions
 * that move along it.
 *
 *     appliedIndex <= applyingIndex <= min(commitIndex, stableIndex)
 *     commitIndex <= lastIndex,  stableIndex <= lastIndex
 *
 * A committed entry may not be durable here yet (Raft §10.2.1); it is applied only once it is
 * (R28). What is at or below commitIndex is never replaced (R24).
 *
 * A snapshot to be installed replaces the whole log at once (Raft §5.1), while the stable part
 * still shows the old one: until it is installed the log begins after it here, and nothing is read
 * below.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { LogReader } from './log-reader';
import { bytesOf, cutToBytes } from './memory-log';
import { isAtLeast, type Position } from './position';
import type { StorageAppendAck } from './ready';
import type { Entry, Index, SnapshotMeta, Term } from './types';
import { UnstableLog } from './unstable-log';

/** The stable log and the positions that a {@link RaftLog} starts from. */
export interface RaftLogOptions {
  readonly reader: LogReader;
  /** From the hard state. */
  readonly commitIndex: Index;
  /** From the state machine; it may be ahead of the hard state's commitIndex (R33). */
  readonly appliedIndex: Index;
}

/** Stable and unstable entries as one log. Hold it as `Readonly`: only its methods move indexes. */
export class RaftLog {
  readonly #reader: LogReader;
  readonly #unstable: Readonly<UnstableLog>;
  commitIndex: Index;
  appliedIndex: Index;
  /** The last index handed to the apply pipeline. */
  applyingIndex: Index;
  /** Batches handed out but not applied yet, by last index and size. */
  #applying: { readonly index: Index; readonly bytes: number }[] = [];
  #applyingBytes = 0;
  /** The pending snapshot. While it is set, the stable part is ignored. */
  #snapshot: SnapshotMeta | undefined;
  #isSnapshotHanded = false;

  constructor(options: RaftLogOptions) {
    const { reader, appliedIndex } = options;
    this.#reader = reader;
    const lastIndex = reader.lastIndex();
    this.#unstable = new UnstableLog((lastIndex + 1) as Index);
    // Only applied entries are ever released.
    this.appliedIndex = Math.max(appliedIndex, reader.firstIndex() - 1) as Index;
    this.applyingIndex = this.appliedIndex;
    // The store syncs on its own, so it may have applied more than the last stored commitIndex.
    this.commitIndex = Math.max(options.commitIndex, this.appliedIndex) as Index;
    assert(this.commitIndex <= lastIndex, 'the log holds all that is committed or applied', {
      commitIndex: options.commitIndex,
      appliedIndex,
      lastIndex,
    });
  }

  get firstIndex(): Index {
    if (this.#snapshot !== undefined) return (this.#snapshot.index + 1) as Index;
    return this.#reader.firstIndex();
  }

  /** The snapshot that is to be installed, whether the driver has it yet or not. */
  get pendingSnapshot(): SnapshotMeta | undefined {
    return this.#snapshot;
  }

  get lastIndex(): Index {
    return this.#unstable.lastIndex;
  }

  /** The last index that is durable locally. */
  get stableIndex(): Index {
    return (this.#unstable.offset - 1) as Index;
  }

  get lastPosition(): Position {
    const index = this.lastIndex;
    const term = this.termAt(index);
    assert(term !== undefined, 'the term of the last entry is known', { index });
    return { index, term };
  }

  /** The term of an entry, also of firstIndex - 1; undefined outside of what is held. */
  termAt(index: Index): Term | undefined {
    if (index >= this.#unstable.offset) return this.#unstable.termAt(index);
    if (index < this.firstIndex - 1) return undefined;
    return this.#snapshot?.term ?? this.#reader.termAt(index);
  }

  /** Whether the log has an entry with this index and term. */
  holds(position: Position): boolean {
    return this.termAt(position.index) === position.term;
  }

  /** Whether a log that ends at `last` is at least as up to date as this one (Raft §3.6.1, R3). */
  isUpToDate(last: Position): boolean {
    return isAtLeast(last, this.lastPosition);
  }

  /** Entries in [from, to), limited to `bytesMax` but at least one. */
  entries(from: Index, to: Index, bytesMax: number): readonly Entry[] {
    const { firstIndex, lastIndex } = this;
    const isHeld = from >= firstIndex && from <= to && to <= lastIndex + 1;
    assert(isHeld, 'the range is in the log', { from, to, firstIndex, lastIndex });
    if (from === to) return [];
    const offset = this.#unstable.offset;
    if (from >= offset) return cutToBytes(this.#unstable.slice(from, to), bytesMax);
    const stableTo = Math.min(to, offset) as Index;
    const stable = this.#reader.entries(from, stableTo, bytesMax);
    assert(stable[0]?.index === from, 'the stable log gives what was asked', { from });
    if (to <= offset || stable.length < stableTo - from) return stable;
    return cutToBytes([...stable, ...this.#unstable.slice(offset, to)], bytesMax);
  }

  /**
   * Appends entries that follow `prev` (Raft §3.5). Returns the last index known to match the
   * sender's log, or undefined if `prev` is not in this log (R22).
   */
  maybeAppend(prev: Position, entries: readonly Entry[]): Index | undefined {
    if (!this.holds(prev)) return undefined;
    assertContiguous(prev.index, entries);
    const conflict = this.findConflict(entries);
    if (conflict !== undefined && conflict <= this.lastIndex) mark('conflicting entries cut');
    if (conflict !== undefined) this.append(entries.slice(conflict - (prev.index + 1)));
    return (prev.index + entries.length) as Index;
  }

  /** The first index of `entries` that is not in this log with the same term. */
  findConflict(entries: readonly Entry[]): Index | undefined {
    return entries.find((entry) => !this.holds(entry))?.index;
  }

  /**
   * The largest position at or below `index` whose term is at most `term`: where two logs may still
   * agree, if they differ at (index, term). Skips a whole term in one step (R25).
   */
  findHint(index: Index, term: Term): Position {
    let hint = Math.min(index, this.lastIndex) as Index;
    for (; hint >= this.firstIndex; hint = (hint - 1) as Index) {
      const own = this.termAt(hint);
      assert(own !== undefined, 'terms inside of the log are known', { hint });
      if (own <= term) return { index: hint, term: own };
    }
    // Released entries are committed, so they match; so does the empty prefix.
    hint = (this.firstIndex - 1) as Index;
    return { index: hint, term: this.termAt(hint) ?? (0 as Term) };
  }

  /** Appends; entries at and above the first one's index are replaced, none committed (R24). */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(first.index > this.commitIndex, 'no committed entry is overwritten (R24)', {
      index: first.index,
      term: first.term,
      commitIndex: this.commitIndex,
    });
    this.#unstable.append(entries);
  }

  /** Moves commitIndex forward; never back. */
  commitTo(index: Index): boolean {
    if (index <= this.commitIndex) return false;
    assert(index <= this.lastIndex, 'only what is in the log is committed', {
      index,
      lastIndex: this.lastIndex,
    });
    this.commitIndex = index;
    return true;
  }

  /** Replaces the log with a pending snapshot that is ahead of commitIndex (R41). */
  restore(meta: SnapshotMeta): void {
    assert(meta.index > this.commitIndex, 'a snapshot takes nothing back', {
      index: meta.index,
      commitIndex: this.commitIndex,
    });
    this.#unstable.restore(meta.index);
    this.#snapshot = meta;
    this.#isSnapshotHanded = false;
    this.commitIndex = meta.index;
    // The apply pipeline may finish or drop old entries that it has, but gets no more of them.
    this.applyingIndex = meta.index;
  }

  /** Whether the pending snapshot has yet to be handed to the driver. */
  get hasSnapshotToInstall(): boolean {
    return this.#snapshot !== undefined && !this.#isSnapshotHanded;
  }

  /** Returns the pending snapshot, only once. */
  handSnapshot(): SnapshotMeta | undefined {
    if (!this.hasSnapshotToInstall) return undefined;
    this.#isSnapshotHanded = true;
    return this.#snapshot;
  }

  /** A snapshot that was handed out is installed: the state machine and the log begin after it. */
  installed(meta: SnapshotMeta): void {
    const pending = this.#snapshot;
    assert(
      pending !== undefined && this.#isInstallable(pending, meta),
      'only what was handed out is installed',
      { index: meta.index, pendingIndex: pending?.index },
    );
    // A newer snapshot may have arrived since, and stays pending.
    if (meta.index === pending.index) {
      assert(
        this.#reader.firstIndex() === meta.index + 1 &&
          this.#reader.termAt(meta.index) === meta.term,
        'the stable log begins after the snapshot',
        { index: meta.index, firstIndex: this.#reader.firstIndex() },
      );
      this.#snapshot = undefined;
    } else mark('two snapshots in a row');
    this.appliedTo(meta.index);
  }

  #isInstallable(pending: SnapshotMeta, meta: SnapshotMeta): boolean {
    if (meta.index !== pending.index) return meta.index < pending.index;
    return this.#isSnapshotHanded && meta.term === pending.term;
  }

  /** Whether some entries have yet to be handed to the writer. */
  get hasEntriesToWrite(): boolean {
    return this.#unstable.hasEntriesToWrite;
  }

  /** Takes the entries to write; see `UnstableLog.hand`. */
  handToWriter():
    { readonly entries: readonly Entry[]; readonly ack: StorageAppendAck } | undefined {
    return this.#unstable.hand();
  }

  /**
   * A write is durable; returns whether stableIndex moved (R27). A write to a part of the log that
   * was replaced since must not make the new entries count as durable.
   */
  acknowledgeWrite(ack: StorageAppendAck): boolean {
    if (!this.#unstable.acknowledge(ack)) return false;
    assert(this.#snapshot === undefined, 'a snapshot is installed before what follows is stored', {
      index: this.#snapshot?.index,
    });
    const { stableIndex } = this;
    const readerLastIndex = this.#reader.lastIndex();
    assert(readerLastIndex >= stableIndex, 'the stable log shows what is durable', {
      stableIndex,
      readerLastIndex,
    });
    return true;
  }

  /** Whether there are entries to apply and the apply backlog is below `bytesMax`. */
  hasAppliable(bytesMax: number): boolean {
    return this.applyingIndex < this.#appliableIndex && !this.isApplyBacklogFull(bytesMax);
  }

  /** Whether the entries that are handed out but not applied have reached `bytesMax`. */
  isApplyBacklogFull(bytesMax: number): boolean {
    return this.#applyingBytes >= bytesMax;
  }

  /**
   * Takes the next committed, durable entries for the apply pipeline (R28, R32). Applying an entry
   * that is not durable here would leave the state ahead of the log after a crash.
   */
  handToApply(bytesMax: number): readonly Entry[] {
    if (!this.hasAppliable(bytesMax)) return [];
    const from = (this.applyingIndex + 1) as Index;
    const entries = this.entries(from, (this.#appliableIndex + 1) as Index, bytesMax);
    const last = entries.at(-1);
    assert(last !== undefined && entries[0]?.index === from, 'apply gets the next entries', {
      from,
    });
    this.applyingIndex = last.index;
    const bytes = bytesOf(entries);
    this.#applying.push({ index: last.index, bytes });
    this.#applyingBytes += bytes;
    return entries;
  }

  /** Records that entries up to `index` are applied. */
  appliedTo(index: Index): void {
    assert(index <= this.applyingIndex, 'only what was handed out is applied', {
      index,
      applyingIndex: this.applyingIndex,
    });
    if (index <= this.appliedIndex) return;
    this.appliedIndex = index;
    while ((this.#applying[0]?.index ?? Infinity) <= index) {
      this.#applyingBytes -= this.#applying.shift()?.bytes ?? 0;
    }
  }

  get #appliableIndex(): Index {
    return Math.min(this.commitIndex, this.stableIndex) as Index;
  }
}

/**
 * Asserts that the entries have consecutive indexes starting after `prevIndex` (R31). A gap would
 * store entries under the wrong indexes.
 */
export function assertContiguous(prevIndex: Index, entries: readonly Entry[]): void {
  let place = 0;
  while (place < entries.length && entries[place]?.index === prevIndex + 1 + place) place += 1;
  assert(place === entries.length, 'entries of an append are contiguous (R31)', {
    prevIndex,
    place,
  });
}
