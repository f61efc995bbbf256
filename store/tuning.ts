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
    /** Larger blocks save system calls. LevelDB's least is 1 KiB. */
    blockBytes: 16 * KIB,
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
  /** Memory for records read before writes. */
  cacheBytes: 4 * MIB,
  /** Searching more of a batch's changed keys would cost more than a new batch. */
  searchedKeysMax: 500,
  /** A range that proves too large for the cache was read in vain, so this many are not tried. */
  rangeLoadsSkipped: 32,
  prefetch: {
    /** A lookup that takes this long counts as slow. One from memory takes a tenth of it. */
    slowMs: 0.25,
    /** The keys of one prefetch: few enough to be still cached when they are used. */
    keys: 256,
    /** A prefetch stops at this size. Large values end their batches early, and block briefly. */
    bytes: 8 * MIB,
  },
  /** The values handled between two pauses: a few milliseconds of reading and checking. */
  turnBytes: MIB,
  sweep: {
    /** Each lookup searches every sweep. With more, the apply waits. */
    sweepsMax: 256,
    /** A list opens two iterators for each range. With more, the apply waits. */
    rangesMax: 4_096,
    /** The smallest swept range, in removed bytes, that is worth reclaiming. */
    pieceBytesMin: 32 * MIB,
    /** A sweep that has no room for its copies looks again after this. */
    spacePollMs: 500,
    /** The pause before a slice while LevelDB's merges are behind: 4 MiB of values a second. */
    mergeWaitMs: 500,
    /** With more sweeps than this, none pauses, so that they keep up with the deletes. */
    yieldingMax: 4,
  },
  /** The changes that compaction removes between two applies, at 10 µs each. */
  compactionSlice: { changesMin: 100, changesMax: 500 },
};

const COUNTS = {
  /** A larger state serves before its keys are counted. This is about 30,000 keys at most. */
  countedBytesMax: MIB,
  countBlocks: {
    /** A block with more keys is due to be split. */
    keysMax: 512,
    /** The size of a new block, which leaves room to grow. */
    newKeys: 256,
    /** Neighbours with at most this many keys in all are merged, so empty blocks disappear. */
    mergedKeysMax: 128,
    /** The size of the stored index, which each flush writes. It fits a million short keys. */
    storedBytes: 256 * KIB,
    /** The most changes that a start adds to the stored index: those of two flushes. */
    replayedMax: 250_000,
  },
  /**
   * A lookup costs about 32 steps of a scan. Halving stands in for LevelDB's merges, and bounds the
   * keys in memory to 2 * 65,536 / 32 = 4,096.
   */
  hotBlocks: { stalePerKey: 32, staleMin: 512, halfLife: 65_536, keyBytesMax: 1_024 },
  /**
   * An apply may have to wait for about two milliseconds. Large values or unverified tables make a
   * scan slow. After `ms` it then ends early, with at least `firstKeys`.
   */
  countSlice: { keys: 1_024, firstKeys: 64, ms: 4 },
  /** What a count assumes for the keys that the index has not counted. */
  countEdgeKeys: 32,
};

const READS = {
  /** The chunks of a scan: by default, and at most. That fits a page of 500 and one more pair. */
  scanChunk: { records: 500, recordsMax: 1_000 },
  /** Lookups of one turn, which take a millisecond. The `leading` ones go to LevelDB's threads. */
  lookupChunk: { leading: 4, records: 128, bytes: MIB },
  /** The memory of the change index: 32 bytes for a change, and about 100 for a changed key. */
  changeIndexBytes: 32 * MIB,
  changeIndex: {
    /** A full index drops one of these, and a read far back searches them all. */
    segments: 16,
    /** The keys of a segment that one search passes. It exceeds a chunk of current keys. */
    searchedKeys: 1_024,
  },
  /** The scan for a revision that the change index does not reach. */
  historyScan: {
    /** A seek costs about as much as passing this many versions of a key, or this many bytes. */
    runRecords: 16,
    runBytes: 32 * KIB,
    /** The records of the revision log that are read in the hope of saving one seek. */
    loggedPerKey: 8,
    /** The limits of one trip, which takes a few milliseconds. */
    stretches: 128,
    records: 2_048,
    /** How many found versions and stretches may wait for the first stretch. */
    heldMax: 2_048,
  },
  /** The old versions that one turn looks up. That fits a page of 500 and one more pair. */
  pastLookups: 512,
  /** One read of past events, small enough to let other work run in between. */
  eventSlice: { bytesMax: MIB, eventsMax: 1_000 },
  /** Large values fill a slice within the first chunk. Four more reach `eventsMax` exactly. */
  eventChunk: { first: 28, records: 243 },
  /** The values of events that this thread looks up before the event loop needs a turn. */
  eventTurn: { lookups: 160, bytes: MIB },
  /** A put of so few revisions ago is probably still current. */
  recentRevisions: 32,
  /** The most changes that a page of retained events passes, in its range or not. */
  retainedPageChanges: 20_000,
  /** A page of sizes ends at the first of these. It is encoded in one turn of the event loop. */
  sizesPage: { records: 2_000, keyBytes: 256 * KIB, valueBytes: 8 * MIB },
  /**
   * The chunks of a read of the whole state. A busy member reads only one in each turn. But entries
   * that are held during a long pause stay until a full garbage collection.
   */
  exportChunk: { bytes: 256 * KIB, bytesMin: 16 * KIB, recordsMax: 4_000 },
  /** An export estimates its length again after this much. */
  exportEstimateBytes: 16 * MIB,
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
    /** Releasing less than this is not worth a pass over the files. */
    passBytesMin: MIB,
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
  typeof ENGINE & typeof WRITES & typeof COUNTS & typeof READS & typeof MAINTENANCE
>;

/** The thresholds of production. */
export const DEFAULT_TUNING: StoreTuning = {
  ...ENGINE,
  ...WRITES,
  ...COUNTS,
  ...READS,
  ...MAINTENANCE,
};

/** The defaults, with some thresholds or whole groups replaced. */
export function tuningWith(changed: Partial<StoreTuning> = {}): StoreTuning {
  return { ...DEFAULT_TUNING, ...changed };
}
