/**
 * Cuts the power of all members at once, at every engine event in turn (S4). There is one short run
 * for each write and flush of each member's engines, covering the first start, log releases,
 * compactions, the storing of the index and a snapshot installation. Acknowledged writes must
 * survive, and every member must restart without an operator.
 */
import { RAFT_DEFAULTS } from '../../../raft';
import type { Fault } from './fault';
import { runSeed } from '../run-seed';
import type { Schedule } from './schedule';
import { FAULT_KINDS, type FaultKind, type Swarm } from './swarm';

/** The totals of all power-cut runs. */
export interface PowerCuts {
  /** Runs in which the power failed. */
  readonly cuts: number;
  readonly answered: number;
  /** Each failure, with the engine event at which the power was cut. */
  readonly failures: readonly string[];
}

const MEMBERS = ['r1', 'r2', 'r3'] as const;
const SAFETY_MS = 1_200;

const SWARM: Swarm = {
  size: MEMBERS.length,
  pace: 'busy',
  raft: { ...RAFT_DEFAULTS, tickMs: 10, heartbeatTicks: 2, electionTimeoutTicks: 10 },
  hasty: undefined,
  walSegmentBytes: 16 * 1024,
  walBatchEntriesMax: 512,
  retention: { catchUpEntries: 0, releaseEveryEntries: 1, releaseEveryBytes: 1_000 },
  hasTinyIndex: true,
  historyKeptMs: 0,
  undeleteKeptMs: 0,
  flushEveryEntries: 10,
  driftMax: 0,
  isForgettingNames: true,
  damageable: [],
  churnEveryMs: 0,
  safetyMs: SAFETY_MS,
  faultEveryMs: SAFETY_MS,
  faultLastsMs: 100,
  weights: Object.fromEntries(FAULT_KINDS.map((kind) => [kind, 0])) as Record<FaultKind, number>,
  clients: 3,
  watchers: 1,
  keys: 5,
  valueBytes: 300,
  thinkMs: 10,
  requestTimeoutMs: 500,
};

/** Cuts the power at every `every`-th engine event of each member, until the events run out. */
export async function cutPowerEverywhere(
  every: number,
  say: (line: string) => void,
): Promise<PowerCuts> {
  let cuts = 0;
  let answered = 0;
  const failures: string[] = [];
  for (const member of MEMBERS) {
    let after = 1;
    for (; ; after += every) {
      const report = await runSeed('power', { schedule: schedule(member, after) });
      const { powerCutAllAtWrite = 0, endedForGood = 0 } = report.faults;
      const lost = endedForGood > 0 ? [`${endedForGood} members failed to start`] : [];
      for (const what of [...report.violations, ...lost]) {
        failures.push(`at event ${after} of the engines of ${member}: ${what.slice(0, 500)}`);
      }
      if (powerCutAllAtWrite === 0) break;
      cuts += 1;
      answered += report.answered;
    }
    say(`${member}: power cut before each of ${after - 1} engine events, every ${every}.`);
  }
  return { cuts, answered, failures };
}

/** Isolates r3 until it needs a snapshot, and cuts all power at an engine event of `member`. */
function schedule(member: string, after: number): Schedule {
  const awayMs = 50;
  const links = MEMBERS.slice(0, 2).flatMap((each) => [
    ['cut', 'r3', each] as const,
    ['cut', each, 'r3'] as const,
  ]);
  const faults: readonly Fault[] = [
    { kind: 'powerCutAllAtWrite', member, after, awayMs, atMs: 0, lastsMs: 0 },
    { kind: 'isolate', links, atMs: 400, lastsMs: 300 },
  ];
  return {
    name: 'power',
    why: 'S4',
    seed: 'power',
    swarm: SWARM,
    faults,
    healing: { core: MEMBERS, mute: [] },
  };
}
