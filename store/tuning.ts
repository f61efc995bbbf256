/**
 * The sizes, counts and times at which the store takes another path. They change its speed and its
 * use of memory and disk, but never a result, so each member may have its own.
 *
 * Users cannot set them. Tests lower them, and so reach with a few kilobytes the paths that
 * otherwise need gigabytes. The object is plain JSON, so that a test can pass it to a process.
 */

const KIB = 1024;
const MIB = 1024 * KIB;

/** How much of the state one batch takes into memory. What exceeds it is done in slices (S9). */
export interface BatchLimits {
  readonly keysMax: number;
  readonly bytesMax: number;
}

const ENGINE = {
  /**
   * A larger state is verified while it serves (S72). This much takes about half a second. Such a
   * store also fits the table cache, and so needs no descriptor for a read once it serves.
   */
  verifiedFirstBytesMax: 400 * MIB,
  /** The room for a merge. With less spare space, a disk counts as tight (S78). */
  spareBytes: 128 * MIB,
  level: {
    /** Larger blocks save system calls, but each lookup decompresses one. The least is 1 KiB. */
    blockBytes: 8 * KIB,
    /** Memory for blocks that were read. */
    cacheBytes: 8 * MIB,
    /** An iterator's chunk. LevelDB's default of 16 KiB doubles the cost of a scan. */
    iteratorBytes: MIB,
    /** One write is synced after this much, so that a flush, which blocks writes, is short. */
    unsyncedBytesMax: 2 * MIB,
    /** The most compactions at once. Each holds a libuv thread, of which there may be only four. */
    compactionsMax: 3,
  },
  /** Tables grow with the quota. LevelDB's least is 1 MiB, and its level 1 holds 10. */
  tables: { atQuota: 2_048, bytesMin: MIB, bytesMax: 8 * MIB },
  write: {
    /** From this average size of a change, garbage collections cost more than an array does. */
    largeChangeBytes: 2 * KIB,
    /** Copying more than this in one turn of the event loop would delay heartbeats. */
    atOnceBytesMax: 8 * MIB,
    /** How much of a larger batch is copied in a turn. */
    turnBytes: MIB,
  },
  pace: {
    /** From this many tables in level 0 on, writes are slowed. */
    slowedTables: 8,
    /** Level 0 is counted once for this many bytes, so small writes seldom pay for it. */
    stepBytes: 64 * KIB,
  },
  headroom: {
    /** For the manifest, the file system's rounding, and small files beside the state. */
    floorBytes: MIB / 4,
    /** With less free space, the member takes no new writes. */
    lowBytes: 2 * MIB,
    /** Writes resume here. The member frees a WAL segment, and needs 1.5 to go on. */
    resumeBytes: 14 * MIB,
  },
  reclaim: {
    /** The least size where pieces may wait: in a whole pass, and while merges are behind. */
    largePieceBytes: 128 * MIB,
    /** The size beside many writes, which must fit LevelDB's buffer until the piece ends (S79). */
    busyPieceBytes: 16 * MIB,
    /** The most pieces of a reclaim. Each also rewrites the tables at its ends. */
    piecesMax: 64,
    /**
     * Three times the limit of level 1. LevelDB merges the level that is furthest over its limit,
     * so level 1 stays above this while any level is as far behind.
     */
    backlogMib: 30,
    /** Under a load that keeps the merges behind, space is still freed. */
    backlogWaitMsMax: 30_000,
    /** The free space that background work leaves to clients' writes: two WAL segments. */
    spareBytes: 16 * MIB,
    /** A piece that does not fit waits for a flush or another piece, which may free space. */
    spaceWaitMsMax: 2_000,
    /** The first pause after a pass that was refused or cut short. */
    retryMs: 60_000,
  },
  /** An overlay holds at most two layers, each one batch beyond its limits. */
  overlay: {
    /** A larger batch is worth its own trip to LevelDB's thread. */
    batchBytes: MIB,
    batchChanges: 512,
    layerBytes: MIB,
    /** Each iterator scans the layers' keys, so they stay few. */
    layerKeys: 1_024,
    delayMs: 100,
    /** Leaves a tenth of the 5 s of S6 for the sync itself, which costs a device about 20 KiB. */
    syncDelayMs: 4_500,
    /** Deferred writes do no I/O, so a loop that awaits them would delay heartbeats (R92). */
    writesPerYield: 4,
  },
};

const WRITES = {
  /** About 50 ms of work. */
  batchLimits: { keysMax: 2_000, bytesMax: 8 * MIB } satisfies BatchLimits,
  /** A flush is due after this many bytes (S4). LevelDB's write buffer has twice as many. */
  flushBytes: 16 * MIB,
  flushEntries: 40_000,
  /** Without new entries, fewer bytes are not flushed: a flush itself leaves some behind. */
  sameIndexFlushBytesMin: 64 * KIB,
  /** Journal records removed at once: 1 ms. */
  journalTrimRecords: 500,
  /** The values handled between two pauses: a few milliseconds of reading and checking. */
  turnBytes: MIB,
  /** The changes that compaction removes between two applies, at 1 µs each. */
  compactionSlice: { changesMin: 1_000, changesMax: 4_000 },
};

const INDEX = {
  index: {
    /** A page is split at this many keys, or bytes of keys. An insert moves half of that. */
    pageKeys: 256,
    pageKeyBytes: 32 * KIB,
    /** The versions in a chunk of the history queue. */
    chunkEntries: 2_048,
    /** A large delete passes this many keys in one turn of the event loop, in about 10 ms. */
    deletedPerTurn: 200_000,
    /** The pages that forget their deleted keys between two applies, at 30 µs each. */
    prunedPages: 64,
  },
  /** The index is stored again once a start would otherwise have to replay too much (S76). */
  storedIndex: {
    /** Replaying a change takes as long as this many of its bytes. */
    changeBytes: KIB,
    /** Less than this is replayed in a tenth of a second. */
    replayedBytesMin: 32 * MIB,
    /** How many times the index's size may have to be replayed. */
    replayedFactor: 4,
    /** A stop stores the index if a start would replay more than its size, and more than this. */
    stopBytesMin: MIB,
    /** The size of one record, which is written between two applies. */
    partBytes: 512 * KIB,
  },
};

const READS = {
  /** The memory for recent and hot records. One over a quarter of a slab is not kept. */
  recordCache: { bytes: 64 * MIB, slabBytes: MIB },
  /** The values that a range reads at once. That fits a page of 500 and one more pair. */
  rangeChunk: { records: 1_000, bytes: MIB },
  /** A long range reads fewer at once, so that they do not outlive the young generation. */
  streamedRecords: 350,
  lookups: {
    /** So few records are read on this thread, for a client and for an apply. */
    syncRecords: 16,
    applySyncRecords: 256,
    /** Lookups that have taken this long wait for the disk, so LevelDB's threads do the rest. */
    syncMs: 4,
  },
  /** One read of past events, small enough to let other work run in between. */
  eventSlice: { bytesMax: MIB, eventsMax: 1_000 },
  /** A read of past events also ends when it has passed this much that no watch needs. */
  eventScanBytes: 8 * MIB,
  /** The chunks of a scan of changes. Large values fill a slice of events within the first. */
  changeChunk: { first: 32, records: 1_000 },
  /** The most changes that a page of retained events passes, in its range or not. */
  retainedPageChanges: 20_000,
  /** A page of sizes ends at the first of these. It is encoded in one turn of the event loop. */
  sizesPage: { records: 2_000, keyBytes: 256 * KIB, valueBytes: 8 * MIB },
  /** A backup shows progress whenever it has skipped this much compacted history. */
  exportSkippedBytes: 32 * MIB,
};

const MAINTENANCE = {
  /** From this size on, a state is sent as files (S74). Below it, records take under a second. */
  filesBytesMin: 16 * MIB,
  /** A batch of a state that is received or restored. */
  bulkBatchBytes: MIB,
  /** A smaller state is not rewritten for its waste alone. */
  wasteBytesMin: 64 * MIB,
  /** An idle state is flushed from this size on. Each flush makes a file that must be merged. */
  idleFlushBytesMin: MIB,
  retained: {
    /**
     * The free space that retained history leaves alone. Released records stay in the files until a
     * pass, which first writes a copy of a whole piece, and the WAL must be able to grow meanwhile.
     */
    reserveBytes: 256 * MIB,
    /** The timeline is stored this often. After a crash, the newest revisions get a later time. */
    saveEveryMs: 10_000,
  },
  /** The state hash after every so many entries is kept. Members compare those that they share. */
  hashInterval: 256,
  /** While clients wait, background work pauses this much longer than it has worked (S77). */
  budget: {
    pausePerWork: 2,
    /** The rate that all of it keeps together, so that a new member can still catch up. */
    bytesPerSecondMin: 32 * MIB,
    /** Other jobs wait for this pause too, and a piece of a rewrite can take many seconds. */
    pauseMsMax: 1_000,
  },
  /** Multiplies the delays of the jobs in `replica/maintenance/schedule.ts`. */
  jobDelayFactor: 1,
  /** A batch of `undelete`: within a transaction's default limits, and short for other writers. */
  undeleteBatch: { keys: 128, bytes: 512 * KIB },
};

type Frozen<T> = { readonly [Name in keyof T]: Readonly<T[Name]> };

/** All thresholds of a store. A part that uses few of them takes a `Pick`, or one group. */
export type StoreTuning = Frozen<
  typeof ENGINE & typeof WRITES & typeof INDEX & typeof READS & typeof MAINTENANCE
>;

/** The thresholds of production. */
export const DEFAULT_TUNING: StoreTuning = {
  ...ENGINE,
  ...WRITES,
  ...INDEX,
  ...READS,
  ...MAINTENANCE,
};

/** For a state whose engine is in memory already. */
export const NO_CACHE: Pick<StoreTuning, 'recordCache'> = {
  recordCache: { ...DEFAULT_TUNING.recordCache, bytes: 0 },
};

/** The defaults, with some thresholds or whole groups replaced. */
export function tuningWith(changed: Partial<StoreTuning> = {}): StoreTuning {
  return { ...DEFAULT_TUNING, ...changed };
}
