/**
 * What a seed draws: the size of the cluster, limits, faults and their rates, the workload. Every
 * concern has a stream of its own, so that switching one off does not reshuffle the others. Limits
 * are only those that a configuration may set.
 */
import { SeededRandom, type Random } from '../../../base/ports/random';
import {
  DEFAULT_LOG_RETENTION,
  RAFT_DEFAULTS,
  type LogRetention,
  type RaftSettings,
  type SnapshotStreamSettings,
} from '../../../raft';
import type { LeaseScale } from '../../fault-injection/load/lease-workers';

/** Faults that affect all links. */
export const NETWORK_FAULTS = [
  'lossyNetwork',
  'slowNetwork',
  'tailNetwork',
  'doubledFrames',
  'overtakenFrames',
  'flippedFrames',
  'staleFrames',
] as const;

/** The name of a fault that affects all links. */
export type NetworkFault = (typeof NETWORK_FAULTS)[number];

/** The kinds of faults, each with a weight that a seed draws; 0 leaves it out. */
export const FAULT_KINDS = [
  'kill',
  'powerCut',
  'powerCutAll',
  'crashAtWrite',
  'crashAtStep',
  'crashAfterVote',
  'pause',
  'partition',
  'isolate',
  'oneWay',
  'clog',
  'cutClient',
  'flapping',
  ...NETWORK_FAULTS,
  'slowDisk',
  'failedSync',
  'ioError',
  'noSpace',
  'logRot',
  'engineRot',
  'engineHole',
  'slowCpu',
  'drift',
  'wallJump',
  'slowEngine',
  'snapshotSink',
  'slowLink',
  'fullLink',
  'transfer',
  'staleRead',
  'crashAfterChange',
  'powerCutAllAtWrite',
  'blackout',
] as const;

/** The name of a fault. */
export type FaultKind = (typeof FAULT_KINDS)[number];

/** Weight factors for drastic faults, which stop all members at once or one permanently. */
const RARITY: Readonly<Record<string, number>> = {
  powerCutAll: 0.25,
  logRot: 0.6,
  engineRot: 0.6,
  engineHole: 0.6,
  powerCutAllAtWrite: 0.5,
  blackout: 0.1,
};

/**
 * The pace of a cluster. A busy one shows most behaviour within seconds; a calm one covers
 * behaviour that takes hours, at no greater cost in events.
 */
const PACES = ['busy', 'busy', 'calm', 'calm', 'idle'] as const;

/**
 * The focus of a busy seed, which makes related rare states coincide: constant snapshot transfers
 * under faults, membership changes during leader changes, or rot on a minority's disks.
 */
const FOCUSES = ['none', 'none', 'snapshots', 'snapshots', 'members', 'rot'] as const;
/** A focus that only a seed's prefix chooses: appends from the log on disk, amid disk faults. */
const RETAINED = 'retained';

/** Budgets of the log on disk: none, about one segment, several, and one that is never reached. */
export const RETAINED_BYTES = [0, 20_000, 200_000, 'auto'] as const;

/** The name of a focus. */
export type Focus = (typeof FOCUSES)[number] | typeof RETAINED;

/** Everything that a seed decides before the first event. */
export interface Swarm {
  readonly size: number;
  readonly pace: (typeof PACES)[number];
  /** Absent in older schedules. */
  readonly focus?: Focus;
  readonly raft: RaftSettings;
  /** A member with half the election timeout of the others. */
  readonly hasty: string | undefined;
  readonly walSegmentBytes: number;
  readonly walBatchEntriesMax: number;
  /** The log's retention: either tiny, so that snapshots are sent constantly, or the default. */
  readonly retention: LogRetention;
  /** Absent in older schedules. */
  readonly snapshotStream?: Partial<SnapshotStreamSettings>;
  /** Whether snapshots are sent as files (S74). Absent in older schedules. */
  readonly sendsFiles?: boolean;
  /** Whether each start draws low thresholds for its index. Absent in older schedules. */
  readonly hasTinyIndex?: boolean;
  readonly historyKeptMs: number;
  readonly undeleteKeptMs: number;
  /** Intervals of lease checkpoints and watch progress notifications. Absent in older schedules. */
  readonly periods?: { readonly leaseCheckpointMs: number; readonly watchProgressMs: number };
  /** Tiny, so that client sessions expire all the time, or the default. */
  readonly sessionsMax?: number | undefined;
  readonly flushEveryEntries: number;
  /** Maximum clock drift, as a fraction. */
  readonly driftMax: number;
  /** A power cut may keep any subset of the unsynced directory changes. */
  readonly isForgettingNames: boolean;
  /** Members whose storage may be damaged: never a majority, so no committed entry may be lost. */
  readonly damageable: readonly string[];
  /** Mean time between membership changes; 0 for none. */
  readonly churnEveryMs: number;
  /** Virtual time under faults. */
  readonly safetyMs: number;
  /** Mean time between two faults. */
  readonly faultEveryMs: number;
  readonly faultLastsMs: number;
  readonly weights: Readonly<Record<FaultKind, number>>;
  readonly clients: number;
  readonly watchers: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly thinkMs: number;
  readonly requestTimeoutMs: number;
  /** Set if the clients of leases and locks run. */
  readonly leases?: Omit<LeaseScale, 'replicas'>;
  /** Set if a steady writer runs, and all members must catch up with it after the faults. */
  readonly catchUp?: {
    /** The member that the last faults hit. */
    readonly victim: string;
    readonly isCorrupt: boolean;
    /** The least time that the rebuild of a corrupt state takes. */
    readonly rebuildMs: number;
  };
}

/**
 * Draws a seed's swarm. A seed prefixed with a focus, such as `rot.17`, is busy with that focus.
 */
export function drawSwarm(seed: string): Swarm {
  const random = new SeededRandom(`${seed}/swarm`);
  const wanted = ([...FOCUSES, RETAINED] as const).find((each) => seed.startsWith(`${each}.`));
  const swarm = drawEverything(random, wanted === undefined ? undefined : 'busy');
  const focus = random.fork('focus');
  const drawn = focus.pick(FOCUSES);
  const chosen = swarm.pace === 'busy' ? focused(swarm, wanted ?? drawn, focus) : swarm;
  // Snapshots stay frequent only if little of the log is retained.
  const budgets = chosen.focus === 'snapshots' ? ([0, 0, 0, 20_000] as const) : RETAINED_BYTES;
  const retainedBytes = random.fork('retained log').pick(budgets);
  return { ...chosen, retention: { ...chosen.retention, retainedBytes } };
}

function drawEverything(random: Random, wanted: Swarm['pace'] | undefined): Swarm {
  const draw = random.fork('limits');
  const faults = random.fork('faults');
  const work = random.fork('workload');
  const pace = wanted ?? random.fork('pace').pick(PACES);
  const isBusy = pace === 'busy';
  const size = draw.pick([1, 3, 3, 3, 3, 5]);
  const names = Array.from({ length: size }, (_, i) => `r${i + 1}`);
  const raft = drawRaft(draw, pace);
  const electionMs = raft.tickMs * raft.electionTimeoutTicks;
  const churn = random.fork('churn');
  const churnEveryMs = churn.unit() < 0.6 ? 0 : churn.pick(CHURN_EVERY_MS[pace]);
  return {
    size,
    pace,
    raft,
    hasty: draw.unit() < 0.1 ? draw.pick(names) : undefined,
    walSegmentBytes: draw.pick([16, 16, 64, 256]) * 1024,
    walBatchEntriesMax: draw.pick([1, 3, 512, 512]),
    retention: drawRetention(random.fork('retention')),
    snapshotStream: drawSnapshotStream(random.fork('snapshot stream')),
    sendsFiles: random.fork('files').below(2) === 0,
    hasTinyIndex: random.fork('index').below(3) > 0,
    historyKeptMs: draw.pick([0, 1_000, 5_000, 300_000]),
    undeleteKeptMs: random.fork('undelete').pick([0, 3_000, 3_600_000]),
    periods: drawPeriods(random.fork('periods')),
    sessionsMax: random.fork('sessions').pick([1, 2, undefined, undefined]),
    flushEveryEntries: draw.pick([0, 1, 20, 200]),
    driftMax: faults.pick([0, 0.001, 0.05]),
    isForgettingNames: faults.unit() < 0.5,
    // With membership churn, no fixed set of members is sure to remain a minority.
    damageable: churnEveryMs > 0 ? [] : drawMinority(faults, names),
    churnEveryMs,
    safetyMs: isBusy ? 20_000 + work.below(60_000) : 300_000 + work.below(1_500_000),
    faultEveryMs: isBusy
      ? faults.pick([electionMs / 2, electionMs * 2, 1_000, 3_000, 10_000])
      : faults.pick([electionMs * 4, 10_000, 30_000, 100_000]),
    faultLastsMs: isBusy
      ? faults.pick([electionMs / 8, electionMs, 500, 2_000, 8_000])
      : faults.pick([electionMs, 5_000, 20_000, 120_000]),
    weights: drawWeights(faults),
    clients: pace === 'idle' ? 1 : 1 + work.below(isBusy ? 4 : 2),
    watchers: 1 + work.below(isBusy ? 3 : 2),
    keys: work.pick([1, 3, 10, 40]),
    valueBytes: work.pick([10, 100, 3_000]),
    thinkMs: work.pick(THINK_MS[pace]),
    requestTimeoutMs: work.pick([500, 3_000, 10_000]),
  };
}

function focused(swarm: Swarm, focus: Focus, random: Random): Swarm {
  const { tickMs, electionTimeoutTicks } = swarm.raft;
  const electionMs = tickMs * electionTimeoutTicks;
  const often = { faultEveryMs: random.pick([electionMs, electionMs * 2, 1_000]) };
  const more = (kinds: readonly FaultKind[]): Record<FaultKind, number> => {
    const weights = { ...swarm.weights };
    for (const kind of kinds) weights[kind] += random.unit();
    return weights;
  };
  switch (focus) {
    case 'none':
      return swarm;
    case 'snapshots':
      return {
        ...swarm,
        ...often,
        focus,
        size: random.pick([3, 3, 5]),
        damageable: [],
        raft: { ...swarm.raft, snapshotRetryTicks: random.pick([1, 10, 50]) },
        retention: { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1 },
        snapshotStream: {
          chunkBytesMax: random.pick([50, 300]),
          chunksInFlight: random.pick([1, 2]),
          resumeMs: random.pick([200, 1_000, 3_000]),
          stallMs: random.pick([100, 500]),
        },
        flushEveryEntries: 1,
        keys: random.pick([10, 40]),
        valueBytes: 100,
        thinkMs: random.pick([5, 50]),
        faultLastsMs: random.pick([electionMs / 8, electionMs, 1_500]),
        weights: more(SNAPSHOT_KINDS),
      };
    case 'members':
      return {
        ...swarm,
        ...often,
        focus,
        size: 3,
        damageable: [],
        churnEveryMs: random.pick([500, 2_000]),
        weights: more([
          'crashAfterChange',
          'crashAfterChange',
          'crashAfterChange',
          'slowLink',
          'isolate',
          'transfer',
          'slowEngine',
        ]),
      };
    case 'retained':
      return { ...retaining(swarm, random), ...often, focus, weights: more(RETAINED_KINDS) };
    case 'rot':
      return {
        ...swarm,
        ...often,
        focus,
        size: 3,
        churnEveryMs: 0,
        damageable: [random.pick(['r1', 'r2', 'r3'])],
        retention: DEFAULT_LOG_RETENTION,
        weights: more(['logRot', 'engineRot', 'engineHole', 'staleRead', 'kill']),
      };
  }
}

function retaining(swarm: Swarm, random: Random): Swarm {
  return {
    ...swarm,
    size: 3,
    damageable: swarm.churnEveryMs > 0 ? [] : [random.pick(['r1', 'r2', 'r3'])],
    retention: { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1 },
    walSegmentBytes: 16 * 1024,
    flushEveryEntries: 1,
    safetyMs: 20_000,
    valueBytes: 3_000,
    thinkMs: 5,
  };
}

const RETAINED_KINDS = ['kill', 'powerCut', 'isolate', 'transfer', 'logRot', 'noSpace'] as const;

const SNAPSHOT_KINDS = [
  'oneWay',
  'isolate',
  'clog',
  'pause',
  'kill',
  'slowEngine',
  'snapshotSink',
  'slowLink',
  'flippedFrames',
  'tailNetwork',
  'lossyNetwork',
  'transfer',
] as const;

const CHURN_EVERY_MS = {
  busy: [500, 3_000, 10_000],
  calm: [5_000, 60_000],
  idle: [30_000, 200_000],
} as const;

const THINK_MS = {
  busy: [5, 50, 50, 300, 300],
  calm: [1_000, 3_000, 3_000],
  idle: [10_000, 60_000],
} as const;

function drawRetention(random: Random): LogRetention {
  if (random.unit() < 0.5) return DEFAULT_LOG_RETENTION;
  return {
    catchUpEntries: random.pick([0, 5, 50]),
    releaseEveryEntries: random.pick([1, 10, 100]),
    releaseEveryBytes: random.pick([10_000, 1_000_000]),
  };
}

/** Small chunks, so that a stream takes long enough for something to happen to it. */
function drawSnapshotStream(random: Random): Partial<SnapshotStreamSettings> {
  if (random.unit() < 0.3) return {};
  return {
    chunkBytesMax: random.pick([100, 2_000]),
    chunksInFlight: random.pick([1, 4]),
    resumeMs: random.pick([1_000, 60_000]),
    stallMs: random.pick([500, 10_000]),
  };
}

/** Mostly short enough to elapse during leases and watches that last a few seconds. */
function drawPeriods(random: Random): NonNullable<Swarm['periods']> {
  return {
    leaseCheckpointMs: random.pick([100, 1_000, 300_000]),
    watchProgressMs: random.pick([100, 5_000, 600_000]),
  };
}

/** Draws a possibly empty set of members whose complement is a majority. */
function drawMinority(random: Random, names: readonly string[]): string[] {
  const left = [...names];
  const size = random.below(Math.floor((names.length - 1) / 2) + 1);
  while (left.length > size) left.splice(random.below(left.length), 1);
  return left;
}

function drawRaft(draw: Random, pace: Swarm['pace']): RaftSettings {
  const heartbeatTicks = 2 + draw.below(4);
  const electionTimeoutTicks = heartbeatTicks * (3 + draw.below(6));
  return {
    ...RAFT_DEFAULTS,
    tickMs: draw.pick(pace === 'busy' ? [10, 10, 20, 30] : [30, 100, 100]),
    heartbeatTicks,
    electionTimeoutTicks,
    isFirstCampaignAtOnce: draw.unit() < 0.5,
    maxMessageBytes: draw.pick([1, 200, 10_000, 1_048_576]),
    maxInflightMessages: draw.pick([1, 2, 16, 256]),
    maxInflightBytes: draw.pick([1, 5_000, 8_388_608]),
    maxUncommittedBytes: draw.pick([5_000, 20_000, 67_108_864]),
    snapshotRetryTicks: draw.pick([10, 50, 500]),
    maxCommittedBytesPerReady: draw.pick([1, 1_000, 4_194_304]),
  };
}

/** Each seed omits some fault kinds, so that the others reach states they otherwise would not. */
function drawWeights(faults: Random): Record<FaultKind, number> {
  const isQuiet = faults.unit() < 0.05;
  const drawn = FAULT_KINDS.map((kind) => {
    const weight = faults.unit() < 0.6 ? 0 : faults.unit() * (RARITY[kind] ?? 1);
    return [kind, isQuiet ? 0 : weight];
  });
  return Object.fromEntries(drawn) as Record<FaultKind, number>;
}
