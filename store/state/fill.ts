/**
 * How full a member is (S27): its data against the quota, and its index against the memory budget.
 * Pure. Both shrink when history is removed, so it also tells how much history has to go.
 */
import { HISTORY_ENTRY_BYTES, type KeyIndex } from '../mvcc';

/** What a member may hold. */
export interface Capacity {
  readonly quotaBytes: number;
  readonly indexBytes: number;
}

/** The sizes of a state at one moment. */
export interface Sizes {
  readonly index: KeyIndex;
  /** See `StateStore.usedBytes`. */
  readonly usedBytes: number;
  readonly fileBytes: number;
  /** What the files need for each byte of a record; at most 1. */
  readonly density: number;
}

/** The alarm clears below this share of the capacity, so that it does not flap. */
export const ROOM = 0.9;
/** Beyond this share, compacted history gives way. */
export const FILLED = 0.8;
/** A little below {@link ROOM}, since compression and the index's pages are estimated. */
const AIM = 0.88;
/** Files that were never below this share of their records are not rewritten for the quota. */
export const INCOMPRESSIBLE = 0.95;

/** What counts against the quota: the records, or their compressed files if those are smaller. */
export function dataBytesOf({
  usedBytes,
  fileBytes,
}: Pick<Sizes, 'usedBytes' | 'fileBytes'>): number {
  return Math.min(usedBytes, fileBytes);
}

/** What counts against the memory budget: the index as it would be after deleting every key. */
export function indexBytesOf(index: KeyIndex): number {
  const { memoryBytes, history, keys } = index;
  // The history grows by whole chunks, each of which would make a delete count.
  return memoryBytes - history.memoryBytes + HISTORY_ENTRY_BYTES * (history.length + keys);
}

/** The size of all records in the index, with the history that is compacted but not removed. */
export function heldBytesOf(index: KeyIndex): number {
  return index.liveBytes + index.history.bytesFrom(0);
}

/** One measurement. Use it at once, since the index goes on changing. */
export class Fill {
  readonly sizes: Sizes;
  readonly dataBytes: number;
  readonly indexBytes: number;
  readonly #capacity: Capacity;

  /** Data beyond `dataBytesMax` does not count. */
  constructor(sizes: Sizes, capacity: Capacity, dataBytesMax = Infinity) {
    this.sizes = sizes;
    this.dataBytes = Math.min(dataBytesOf(sizes), dataBytesMax);
    this.indexBytes = indexBytesOf(sizes.index);
    this.#capacity = capacity;
  }

  /** Whether the data or the index takes more than this share of its capacity. */
  exceeds(share: number): boolean {
    return this.#dataExceeds(share) || this.#indexExceeds(share);
  }

  /** A sentence on the index, if that is among the reasons for an alarm. */
  indexCause(): string | undefined {
    if (!this.#indexExceeds(ROOM)) return undefined;
    const { indexBytes, quotaBytes } = this.#capacity;
    const quota = `, and its data takes ${this.dataBytes} bytes of a quota of ${quotaBytes}`;
    return (
      `its index of ${this.sizes.index.keys} keys needs ${this.indexBytes} bytes of a memory ` +
      `budget of ${indexBytes}${this.#dataExceeds(ROOM) ? quota : ''}`
    );
  }

  /**
   * The lowest revision below which the history must be removed for the alarm to clear. Undefined
   * if the live keys alone are too much.
   */
  revisionClearing(): number | undefined {
    const forData = this.#dataExceeds(ROOM) ? clearing((it) => this.#dataRevision(it)) : 0;
    const forIndex = this.#indexExceeds(ROOM) ? clearing((it) => this.indexRevision(it)) : 0;
    return forData === undefined || forIndex === undefined
      ? undefined
      : Math.max(forData, forIndex);
  }

  /** The lowest revision whose history leaves the index within a share; undefined for none. */
  indexRevision(share: number): number | undefined {
    const { index } = this.sizes;
    const { history } = index;
    const excessBytes = this.indexBytes - share * this.#capacity.indexBytes;
    // Keys that are about to be forgotten would distort the estimate.
    if (excessBytes <= 0 || index.hasPrunable) return 0;
    const pastBytes = HISTORY_ENTRY_BYTES * history.length + index.deletedKeysBytes();
    if (excessBytes > pastBytes || history.length === 0) return undefined;
    // A deleted key goes with its last version. Those are taken to be spread evenly.
    const versions = Math.ceil((excessBytes / pastBytes) * history.length);
    return history.endOf(history.first + versions - 1) + 1;
  }

  #dataRevision(share: number): number | undefined {
    const { index, density } = this.sizes;
    // Without a rewrite, the files stay as large as they are.
    const shrinkage = density < INCOMPRESSIBLE ? density : 1;
    const historyBytes = (share * this.#capacity.quotaBytes) / shrinkage - index.liveBytes;
    return historyBytes < 0 ? undefined : index.history.revisionLeaving(historyBytes);
  }

  #dataExceeds(share: number): boolean {
    return this.dataBytes > share * this.#capacity.quotaBytes;
  }

  #indexExceeds(share: number): boolean {
    return this.indexBytes > share * this.#capacity.indexBytes;
  }
}

function clearing(revisionWithin: (share: number) => number | undefined): number | undefined {
  return revisionWithin(AIM) ?? revisionWithin(ROOM);
}
