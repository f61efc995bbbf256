/** Decides by seed which runs have tiny thresholds, and keeps those usable for real processes. */
import { SeededRandom, type Random } from '../../../base/ports/random';
import { DEFAULT_TUNING, type StoreTuning } from '../../../store/tuning';
import { drawTuning } from './draw-tuning';

const TINY_SHARE = 1 / 3;
const KIB = 1024;
const BACKLOG_WAIT_MS_MAX = 200;

/**
 * Each step of a real process costs a sync or a turn of a busy event loop. With smaller steps it
 * falls behind its clients, whose deadlines would then fail the run.
 */
const LEAST: { readonly [Name in keyof StoreTuning]?: Partial<StoreTuning[Name]> } = {
  level: { iteratorBytes: 16 * KIB, unsyncedBytesMax: 128 * KIB },
  write: { turnBytes: 16 * KIB },
  // Each further table halves the rate of writes.
  pace: { slowedTables: 5 },
  // These are measured in segments of the WAL, which keep their size.
  headroom: DEFAULT_TUNING.headroom,
  batchLimits: { keysMax: 8, bytesMax: 128 * KIB },
  flushBytes: 256 * KIB,
  flushEntries: 256,
  journalTrimRecords: 16,
  turnBytes: 16 * KIB,
  compactionSlice: { changesMin: 16, changesMax: 32 },
  index: { pageKeys: 8, pageKeyBytes: 256, deletedPerTurn: 64 },
  storedIndex: { replayedBytesMin: 256 * KIB, replayedFactor: 1, partBytes: 8 * KIB },
  rangeChunk: { records: 16, bytes: 16 * KIB },
  eventSlice: { bytesMax: 16 * KIB, eventsMax: 16 },
  eventScanBytes: 64 * KIB,
  changeChunk: { records: 16 },
  bulkBatchBytes: 32 * KIB,
  hashInterval: 8,
};

/** The thresholds of a run's replicas; undefined for those of production. */
export function tuningOfRun(seed: string): StoreTuning | undefined {
  const random = new SeededRandom(`${seed}/thresholds`);
  const isDrawn = !seed.startsWith('default.') && random.unit() < TINY_SHARE;
  return isDrawn || seed.startsWith('tiny.') ? drawProcessTuning(random) : undefined;
}

/** Tiny thresholds with which a process still keeps up with its clients. */
export function drawProcessTuning(random: Random): StoreTuning {
  const tuning = raised(drawTuning(random), LEAST) as StoreTuning;
  // Level 1 may never fall below a tiny backlog, so that every piece waits as long as it may.
  const backlogWaitMsMax = Math.min(tuning.reclaim.backlogWaitMsMax, BACKLOG_WAIT_MS_MAX);
  return { ...tuning, reclaim: { ...tuning.reclaim, backlogWaitMsMax } };
}

function raised(drawn: object, least: object): object {
  const entries = Object.entries(least).map(([name, floor]: [string, number | object]) => {
    const value: unknown = Reflect.get(drawn, name);
    return [
      name,
      typeof floor === 'number' ? Math.max(value as number, floor) : raised(value as object, floor),
    ] as const;
  });
  return { ...drawn, ...Object.fromEntries(entries) };
}
