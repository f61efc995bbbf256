/**
 * One run of the cluster test: starts a cluster and its workloads, injects the faults that a seed
 * draws, and checks the clients' history.
 */
import { once } from 'node:events';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SeededRandom } from '../../../base/ports/random';
import type { StoreTuning } from '../../../store/tuning';
import { judge } from '../check/judge';
import type { Breach, Verdict } from '../check/verdict';
import type { Fault } from '../faults/fault';
import { Player } from '../faults/player';
import { describePlanned, drawSchedule, type PlannedFault } from '../faults/schedule';
import { Observer } from '../harness/observer';
import { tuningOfRun } from '../harness/process-tuning';
import { TestCluster, type TestClusterOptions } from '../harness/test-cluster';
import type { TimeLine } from '../harness/time-line';
import { readHistory } from '../history/history-file';
import { writeReport } from '../report';
import { startWorkloads, type RunningWorkloads, type WorkloadsOptions } from '../load';
import { checkDisks } from './disk-check';
import { unexplainedEnds } from './own-ends';
import { Progress, type ProgressOptions } from './progress';
import { describeVerdict } from './verdict-text';
import { WalAudit } from './wal-audit';

/** The cluster, faults, load and duration of a run. */
export interface ClusterTestOptions extends Omit<TestClusterOptions, 'dataDir' | 'tuning'> {
  readonly seed: string;
  readonly minutes: number;
  /** The client load, as a percentage of the default. */
  readonly load: number;
  readonly workload: WorkloadsOptions['workload'];
  readonly faults: readonly Fault[];
  /** In place of the one that the seed draws from `faults`. */
  readonly schedule?: readonly PlannedFault[];
  /** Parent of this run's folder, which keeps the report and, after a breach, all data. */
  readonly directory: string;
  readonly out: ProgressOptions['out'];
  /** Ends the run early. What was recorded is still checked. */
  readonly signal: AbortSignal;
}

/** Runs the test; resolves with whether all guarantees held. */
export async function runClusterTest(options: ClusterTestOptions): Promise<boolean> {
  const { seed, minutes, faults, out } = options;
  const place = makePlace(options.directory, seed);
  const dataDir = join(place, 'cluster');
  const historyPath = join(place, 'history');
  const schedule = options.schedule ?? drawSchedule({ seed, totalMs: minutes * 60_000, faults });
  const tuning = tuningOfRun(seed);
  if (tuning !== undefined) writeFileSync(join(place, 'thresholds.json'), JSON.stringify(tuning));
  out.write(`${heading(options, tuning)}\n${schedule.map(describePlanned).join('\n')}\n\n`);
  const cluster = await TestCluster.start({
    ...options,
    dataDir,
    tuning,
    hasDisks: faults.some(({ usesDisks }) => usesDisks === true),
    hasNativePauses: faults.some(({ usesNativePauses }) => usesNativePauses === true),
    openFilesMax: faults.find(({ openFilesMax }) => openFilesMax !== undefined)?.openFilesMax,
  });
  let seen: Seen;
  try {
    seen = await hurt(cluster, schedule, { ...options, historyPath });
  } finally {
    await cluster.destroy();
  }
  const history = readHistory(historyPath);
  const verdict = withSeen(judge(history), seen);
  const report = join(place, 'report.html');
  const availability = writeReport(report, { timeLine: seen.timeLine, history, verdict });
  const { timeLine } = seen;
  const marks = cluster.storeHook.storageMarks();
  out.write(describeVerdict({ verdict, availability, timeLine, marks, report, place }));
  const isKept = verdict.breaches.length === 0;
  if (isKept) for (const path of [dataDir, historyPath]) rmSync(path, { recursive: true });
  return isKept;
}

/** Creates a new folder, so that the results of an earlier run of the seed are kept. */
function makePlace(directory: string, seed: string): string {
  mkdirSync(directory, { recursive: true });
  for (let number = 1; ; number++) {
    const place = join(directory, number === 1 ? `run-${seed}` : `run-${seed}-${number}`);
    if (existsSync(place)) continue;
    mkdirSync(place);
    return place;
  }
}

/** What the harness observed, apart from the clients' history. */
interface Seen {
  readonly timeLine: TimeLine;
  readonly breaches: readonly Breach[];
  readonly counts: Verdict['counts'];
}

async function hurt(
  cluster: TestCluster,
  schedule: readonly PlannedFault[],
  options: ClusterTestOptions & { readonly historyPath: string },
): Promise<Seen> {
  const { seed, load, workload, out, historyPath } = options;
  const startMs = performance.now();
  const random = new SeededRandom(`${seed}/workloads`);
  const observer = new Observer(cluster);
  let workloads: RunningWorkloads | undefined;
  let progress: Progress | undefined;
  try {
    workloads = await startWorkloads({ cluster, random, load, workload, historyPath });
    progress = new Progress({ out, startMs, observer, workloads });
    const stage = { cluster, observer, workloads, progress };
    const { player, audit, damage } = await play(stage, schedule, options);
    const { spans: faults, skipped, problems } = player;
    const unhealed = [...problems, ...(cluster.disks?.problems ?? [])].map((what) => ({
      rule: 'the cluster recovers from tolerated faults',
      what,
      records: [],
    }));
    const exits = unexplainedEnds(cluster.ownEnds, faults);
    return {
      timeLine: { seed, startMs, faults, skipped, sightings: observer.sightings },
      breaches: [...audit.breaches, ...player.violations, ...unhealed, ...damage, ...exits],
      counts: { ...audit.counts, ...player.counts },
    };
  } finally {
    progress?.close();
    workloads?.close();
    observer.close();
  }
}

/** The running parts of a test. */
interface Stage {
  readonly cluster: TestCluster;
  readonly observer: Observer;
  readonly workloads: RunningWorkloads;
  readonly progress: Progress;
}

/** Plays the schedule and ends the load; at once if a WAL breaks, whose member may not start. */
async function play(
  { progress, ...scene }: Stage,
  schedule: readonly PlannedFault[],
  { seed, minutes, signal: interrupted }: ClusterTestOptions,
): Promise<{ player: Player; audit: WalAudit; damage: readonly Breach[] }> {
  const { cluster, observer, workloads } = scene;
  const broken = new AbortController();
  const signal = AbortSignal.any([interrupted, broken.signal]);
  const onChange = progress.fault.bind(progress);
  const player = new Player({ ...scene, seed, totalMs: minutes * 60_000, signal, onChange });
  const audit = new WalAudit({
    cluster,
    observer,
    acknowledged: () => workloads.acknowledged,
    isMembershipChanging: () =>
      player.spans.some(({ group, endMs }) => group === 'members' && endMs === Infinity),
    onBreach: ({ rule }) => {
      progress.say(`BROKEN: ${rule}`);
      broken.abort();
    },
  });
  await Promise.race([player.play(schedule), once(broken.signal, 'abort')]);
  await audit.idle();
  if (broken.signal.aborted) return { player, audit, damage: [] };
  progress.phase('all faults healed: waiting for watches, then reading the final state');
  await workloads.finish();
  const damage = await checkDisks(cluster, player.spans);
  await audit.idle();
  return { player, audit, damage };
}

function heading(options: ClusterTestOptions, tuning: StoreTuning | undefined): string {
  const { replicas, apiServers, profile, minutes, seed } = options;
  return (
    `${replicas} replicas and ${apiServers} API servers, profile ${profile}, ${minutes} minutes, ` +
    `${tuning === undefined ? 'default' : 'tiny'} thresholds, seed ${seed}`
  );
}

function withSeen(verdict: Verdict, seen: Seen): Verdict {
  const breaches = [...verdict.breaches, ...seen.breaches];
  return { ...verdict, breaches, counts: { ...verdict.counts, ...seen.counts } };
}
