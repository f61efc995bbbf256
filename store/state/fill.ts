/**
 * How full a member is (S27): its data against the quota, and its index and tables against the
 * memory budget. Pure. Both shrink with the history, so it also tells how much of that has to go.
 */
import { HISTORY_ENTRY_BYTES, type KeyIndex } from '../mvcc';
import type { TableSizes } from './table-sizes';

/** What a member may hold. */
export interface Capacity {
  readonly quotaBytes: number;
  readonly indexBytes: number;
  /** See `MemoryBudget.heapBytes`. Default: no limit. */
  readonly heapBytes?: number | undefined;
}

/** The sizes of a state at one moment. */
export interface Sizes {
  readonly index: KeyIndex;
  readonly tables: TableSizes;
  /** See {@link usedBytesOf}. */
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
/** No operator can delete sessions, so they count for at most this share of a tiny quota. */
const SESSIONS_SHARE = 0.25;

/** The records of the live keys, the uncompacted history and the tables, before compression. */
export function usedBytesOf(index: KeyIndex, tables: TableSizes, compactRevision: number): number {
  return index.liveBytes + index.history.bytesFrom(compactRevision) + tables.recordBytes;
}

/** What counts against the quota: the records, or their compressed files if those are smaller. */
export function dataBytesOf({
  usedBytes,
  fileBytes,
}: Pick<Sizes, 'usedBytes' | 'fileBytes'>): number {
  return Math.min(usedBytes, fileBytes);
}

/** What counts against the memory budget: the tables, and the index after deleting every key. */
export function indexBytesOf({
  index,
  tables,
}: {
  readonly index: KeyIndex;
  readonly tables: Pick<TableSizes, 'memoryBytes'>;
}): number {
  const { memoryBytes, history, keys } = index;
  // The history grows by whole chunks, each of which would make a delete count.
  const historyBytes = HISTORY_ENTRY_BYTES * (history.length + keys);
  return memoryBytes - history.memoryBytes + historyBytes + tables.memoryBytes;
}

/** The size of all records, with the history that is compacted but not removed. */
export function heldBytesOf({ index, tables }: Pick<Sizes, 'index' | 'tables'>): number {
  return usedBytesOf(index, tables, 0);
}

/** One measurement. Use it at once, since the index goes on changing. */
export class Fill {
  readonly sizes: Sizes;
  readonly dataBytes: number;
  readonly indexBytes: number;
  readonly #capacity: Capacity;
  /** The records of the tables, as far as they count against the quota. */
  readonly #tableBytes: number;

  /** Data beyond `dataBytesMax` does not count. */
  constructor(sizes: Sizes, capacity: Capacity, dataBytesMax = Infinity) {
    this.sizes = sizes;
    const { recordBytes, sessionBytes } = sizes.tables;
    const exemptBytes = Math.max(0, Math.ceil(sessionBytes - SESSIONS_SHARE * capacity.quotaBytes));
    this.#tableBytes = recordBytes - exemptBytes;
    this.dataBytes = Math.min(dataBytesOf(sizes), sizes.usedBytes - exemptBytes, dataBytesMax);
    this.indexBytes = indexBytesOf(sizes);
    this.#capacity = capacity;
  }

  /** Whether the data or the index takes more than this share of its capacity. */
  exceeds(share: number): boolean {
    return this.#dataExceeds(share) || this.#indexExceeds(share) || this.#heapExceeds(share);
  }

  /** A sentence on the memory, if that is among the reasons for an alarm. */
  indexCause(): string | undefined {
    const { indexBytes, quotaBytes, heapBytes } = this.#capacity;
    const { index, tables } = this.sizes;
    const quota = this.#dataExceeds(ROOM)
      ? `, and its data takes ${this.dataBytes} bytes of a quota of ${quotaBytes}`
      : '';
    if (this.#indexExceeds(ROOM)) {
      return (
        `its ${index.keys} keys, ${tables.leases} leases and its users need ${this.indexBytes} ` +
        `bytes of a memory budget of ${indexBytes}${quota}`
      );
    }
    if (!this.#heapExceeds(ROOM)) return undefined;
    return (
      `its ${tables.leases} leases and its users need ${this.#heapBytes()} bytes, and may take ` +
      `${heapBytes} of the heap that --max-old-space-size of Node.js sets${quota}`
    );
  }

  /**
   * The lowest revision below which the history must be removed for the alarm to clear. Undefined
   * if the live keys and the tables alone are too much.
   */
  revisionClearing(): number | undefined {
    if (this.#heapExceeds(ROOM)) return undefined;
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
    const liveBytes = index.liveBytes + this.#tableBytes;
    const historyBytes = (share * this.#capacity.quotaBytes) / shrinkage - liveBytes;
    return historyBytes < 0 ? undefined : index.history.revisionLeaving(historyBytes);
  }

  #dataExceeds(share: number): boolean {
    return this.dataBytes > share * this.#capacity.quotaBytes;
  }

  #indexExceeds(share: number): boolean {
    return this.indexBytes > share * this.#capacity.indexBytes;
  }

  #heapExceeds(share: number): boolean {
    return this.#heapBytes() > share * (this.#capacity.heapBytes ?? Infinity);
  }

  #heapBytes(): number {
    return this.sizes.tables.memoryBytes + this.sizes.index.leaseBytes;
  }
}

function clearing(revisionWithin: (share: number) => number | undefined): number | undefined {
  return revisionWithin(AIM) ?? revisionWithin(ROOM);
}
