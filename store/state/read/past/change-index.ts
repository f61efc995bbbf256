/**
 * Every overwrite and delete after `floor`, in memory and by key, with the version that it
 * replaced. A key's first such change after a revision names its version at that revision. Pure.
 *
 *   ─── only on disk ───┤ floor │ segment │ segment │ … │ open segment │ ◀── apply
 *
 * The oldest segment goes when it is compacted, or when the index exceeds its memory. Nothing is
 * read from disk, so the floor begins at the revision of the start.
 */
import { assert } from '../../../../base/assert';
import { bytesId } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import type { KeyRange } from '../../../kv';
import { historyKey, type StagedState, type Sweep } from '../../../mvcc';
import type { StoreTuning } from '../../../tuning';
import { ChangeSegment, compareIds, type VersionName } from './change-segment';
import type { PastRange } from './past-range';

/** The engine keys of versions in key order, and the rest of the range, if there is one. */
export interface IndexedVersions {
  readonly historyKeys: readonly Uint8Array[];
  readonly rest: KeyRange | undefined;
}

/** The index may be ahead of a reader's view, so it leaves out the changes after that. */
export class ChangeIndex {
  readonly #tuning: StoreTuning;
  /** Oldest first. */
  #segments: ChangeSegment[] = [];
  #floor: number;
  #revision: number;

  constructor(revision: number, tuning: StoreTuning) {
    this.#floor = this.#revision = revision;
    this.#tuning = tuning;
  }

  get bytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Adds a batch as it becomes visible, with the sweep that it ends with, if any. */
  apply(batch: StagedState, sweep: Sweep | undefined): void {
    assert(batch.baseRevision === this.#revision, 'the change index gets every batch');
    this.#revision = batch.revision;
    let open: ChangeSegment | undefined;
    for (const change of batch.logged) {
      if (change.previousMain !== 0) (open ??= this.#openSegment()).add(change);
    }
    if (sweep !== undefined) {
      // Which keys it has deleted is not known yet.
      this.#segments = [];
      this.#floor = sweep.main;
    }
    while ((this.#segments[0]?.lastRevision ?? Infinity) <= batch.compactRevision) this.#drop();
    while (this.bytes > this.#tuning.changeIndexBytes) {
      mark('change index full');
      this.#drop();
    }
  }

  /**
   * The leading versions of a range that were visible at the revision, and are not current.
   * Undefined below the floor.
   */
  versions({ range, revision, view }: PastRange): IndexedVersions | undefined {
    assert(view.revision <= this.#revision, 'the change index is not behind a view');
    if (revision < this.#floor) return undefined;
    const { searchedKeys } = this.#tuning.changeIndex;
    const query = { from: bytesId(range.start), revision, upTo: view.revision };
    const end = range.end && bytesId(range.end);
    const found: VersionName[] = [];
    let to = end;
    for (const segment of this.#segments.filter((each) => each.lastRevision > revision)) {
      to = segment.findVersions({ ...query, to }, searchedKeys, found);
    }
    const historyKeys = found
      .filter(({ id }) => to === undefined || id < to)
      .sort((a, b) => compareIds(a.id, b.id))
      .map(({ id, main, sub }) => historyKey(Buffer.from(id, 'latin1'), main, sub));
    if (to === undefined || to === end) return { historyKeys, rest: undefined };
    mark('change index searched in parts');
    return { historyKeys, rest: { start: Buffer.from(to, 'latin1'), end: range.end } };
  }

  #openSegment(): ChangeSegment {
    const { changeIndexBytes, changeIndex } = this.#tuning;
    const last = this.#segments.at(-1);
    if (last !== undefined && last.bytes < changeIndexBytes / changeIndex.segments) return last;
    last?.trim();
    const open = new ChangeSegment();
    this.#segments.push(open);
    return open;
  }

  #drop(): void {
    this.#floor = (this.#segments.shift() as ChangeSegment).lastRevision;
  }
}
