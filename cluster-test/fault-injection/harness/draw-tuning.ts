/**
 * Draws a store's thresholds for one seed. Each lies between a tiny value and its default, evenly
 * on a logarithmic scale, and most are near the tiny end. Any combination must give right results.
 */
import type { Random } from '../../../base/ports/random';
import { DEFAULT_TUNING, type StoreTuning } from '../../../store/tuning';

type Range = readonly [least: number, most: number];
type Ranges<T> = { readonly [Name in keyof T]: T[Name] extends number ? Range : Ranges<T[Name]> };

const KIB = 1024;
const FEW: Range = [1, 16];
const SOME: Range = [1, 64];
const BYTES: Range = [1, 64 * KIB];

/** The low values of each threshold. A new threshold does not compile without a row here. */
const LOW: Ranges<StoreTuning> = {
  verifiedFirstBytesMax: [1, KIB],
  spareBytes: BYTES,
  level: {
    blockBytes: [KIB, 4 * KIB],
    cacheBytes: BYTES,
    iteratorBytes: BYTES,
    unsyncedBytesMax: [16 * KIB, 256 * KIB],
    compactionsMax: [1, 3],
  },
  // LevelDB makes no table smaller than 1 MiB while it merges.
  tables: {
    atQuota: [2_048, 2_048],
    bytesMin: [1024 * KIB, 1024 * KIB],
    bytesMax: [1024 * KIB, 2048 * KIB],
  },
  write: { largeChangeBytes: [1, KIB], atOnceBytesMax: BYTES, turnBytes: [64, 64 * KIB] },
  pace: { slowedTables: [1, 4], stepBytes: [256, 16 * KIB] },
  // Less would not cover the rounding of a file system.
  headroom: {
    floorBytes: [64 * KIB, 128 * KIB],
    lowBytes: [256 * KIB, 512 * KIB],
    resumeBytes: [512 * KIB, 1024 * KIB],
  },
  reclaim: {
    largePieceBytes: BYTES,
    busyPieceBytes: BYTES,
    piecesMax: SOME,
    backlogMib: [0, 2],
    backlogWaitMsMax: [100, 400],
    spareBytes: [512 * KIB, 1024 * KIB],
    spaceWaitMsMax: [100, 400],
    retryMs: [100, 1_000],
  },
  overlay: {
    batchBytes: [256, 64 * KIB],
    batchChanges: [4, 128],
    layerBytes: [256, 64 * KIB],
    layerKeys: [4, 256],
    delayMs: [1, 100],
    syncDelayMs: [100, 4_500],
    writesPerYield: [1, 4],
  },
  batchLimits: { keysMax: [1, 48], bytesMax: [512, 1024 * KIB] },
  flushBytes: [8 * KIB, 512 * KIB],
  flushEntries: [8, 512],
  sameIndexFlushBytesMin: [KIB, 16 * KIB],
  journalTrimRecords: FEW,
  turnBytes: [64, 64 * KIB],
  compactionSlice: { changesMin: FEW, changesMax: SOME },
  index: {
    pageKeys: [2, 24],
    pageKeyBytes: [1, 256],
    chunkEntries: [2, 64],
    deletedPerTurn: SOME,
    prunedPages: [1, 4],
  },
  storedIndex: {
    changeBytes: [0, KIB],
    replayedBytesMin: BYTES,
    replayedFactor: [0, 2],
    stopBytesMin: BYTES,
    partBytes: [64, 16 * KIB],
  },
  recordCache: { bytes: [256, 64 * KIB], slabBytes: [256, 4 * KIB] },
  rangeChunk: { records: SOME, bytes: BYTES },
  streamedRecords: SOME,
  lookups: {
    syncRecords: [0, 16],
    applySyncRecords: [0, 16],
    syncMs: [0, 2],
  },
  eventSlice: { bytesMax: BYTES, eventsMax: SOME },
  eventScanBytes: BYTES,
  changeChunk: { first: FEW, records: SOME },
  retainedPageChanges: SOME,
  sizesPage: { records: SOME, keyBytes: [1, KIB], valueBytes: BYTES },
  exportSkippedBytes: [256, 64 * KIB],
  filesBytesMin: [0, 16 * KIB],
  bulkBatchBytes: [256, 64 * KIB],
  wasteBytesMin: BYTES,
  idleFlushBytesMin: [KIB, 64 * KIB],
  retained: { reserveBytes: BYTES, saveEveryMs: [1, 10_000] },
  hashInterval: SOME,
  budget: { pausePerWork: [0, 4], bytesPerSecondMin: [256 * KIB, 4096 * KIB], pauseMsMax: [1, 20] },
  jobDelayFactor: [1, 1],
  undeleteBatch: { keys: FEW, bytes: BYTES },
};

/**
 * The sizes of chunks and slices. A low one multiplies a run's trips to LevelDB, and the lowest of
 * several limits decides. So these are low less often, or nearly every chunk would have one record.
 */
const COSTLY = new Set([
  'iteratorBytes',
  'unsyncedBytesMax',
  'journalTrimRecords',
  'compactionSlice',
  'rangeChunk',
  'eventSlice',
  'eventScanBytes',
  'changeChunk',
  'retainedPageChanges',
  'sizesPage',
]);

/** How often a threshold has a low value. Half of the others have their default. */
const LOW_SHARE = { usual: 0.8, costly: 0.15 } as const;

/** Thresholds for one store. Each has its own stream, so a new one leaves the others of a seed. */
export function drawTuning(random: Random): StoreTuning {
  const tuning = drawGroup(LOW, DEFAULT_TUNING, random, LOW_SHARE.usual) as StoreTuning;
  const { headroom, recordCache } = tuning;
  return {
    ...tuning,
    // A member that is above one level of free space must be above the lower ones.
    headroom: {
      floorBytes: headroom.floorBytes,
      lowBytes: headroom.lowBytes,
      resumeBytes: Math.max(headroom.resumeBytes, 2 * headroom.lowBytes),
    },
    // A cache without a slab is covered, but must be rare.
    recordCache: {
      bytes: recordCache.bytes + random.fork('slabs').below(8) * recordCache.slabBytes,
      slabBytes: recordCache.slabBytes,
    },
    jobDelayFactor: random.fork('jobs').pick([1, 0.3, 0.1]),
  };
}

function drawGroup(ranges: object, defaults: object, random: Random, lowShare: number): object {
  const entries = Object.entries(ranges).map(([name, range]: [string, Range | object]) => {
    const usual = Reflect.get(defaults, name) as number | object;
    const own = random.fork(name);
    const share = COSTLY.has(name) ? LOW_SHARE.costly : lowShare;
    const value =
      typeof usual === 'number'
        ? draw(range as Range, usual, own, share)
        : drawGroup(range, usual, own, share);
    return [name, value] as const;
  });
  return Object.fromEntries(entries);
}

function draw([least, most]: Range, usual: number, random: Random, lowShare: number): number {
  if (random.unit() < lowShare) return between(least, most, random);
  return usual > most && random.below(2) === 0 ? between(most, usual, random) : usual;
}

/** An integer. The scale is shifted by one, since it has no zero. */
function between(least: number, most: number, random: Random): number {
  return Math.floor((least + 1) * ((most + 2) / (least + 1)) ** random.unit()) - 1;
}
