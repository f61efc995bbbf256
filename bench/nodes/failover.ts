/**
 * `npm run bench -- nodes --failover`: the kubelets' load and a real kube-controller-manager on
 * `keelson up` with two API servers, while one process after the other fails.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessCluster } from '../../cluster-test/launch/process-cluster';
import { missingPrograms } from '../../cluster-test/launch/programs';
import { startApiCluster } from '../harness/api-cluster';
import { sidesOf, THIS_BUILD, type Build } from '../harness/builds';
import { formatValue, printMachine } from '../harness/comparison';
import { measureCapacity } from './capacity';
import { startEventFlood, type FloodResult } from './event-flood';
import { KubeletLoad, KUBELETS, LOAD_USERS, type PhaseResult } from './kubelet-load';
import type { NodesOptions } from './measure';
import { CONTROLLER_MANAGER, NodeJudge } from './node-judge';
import type { WatchCounts } from './pod-watch';
import { describeSize, sizeFor, type Budget } from './sizing';

/** A fault, and the time until the next one. */
export interface Stage {
  readonly name: string;
  readonly seconds: number;
  /** May return how to undo the fault. */
  readonly inject?: (cluster: ProcessCluster) => Promise<void> | (() => void) | undefined;
}

/** The cluster, and what happens to it. */
export interface FailoverPlan extends Omit<NodesOptions, 'seconds'> {
  /** The `keelson` command of another build. */
  readonly command?: string;
  readonly controllerManagerFlags: readonly string[];
  readonly stages: readonly Stage[];
  /** Called as each step begins. */
  readonly onStep?: (name: string) => void;
}

/** The flags of the benchmark. */
export interface FailoverOptions extends NodesOptions {
  /** Replaces `nodes` and `pods` by a size that takes this share of the machine's capacity. */
  readonly share: number | undefined;
}

/** What the kubelets saw from one fault to the next. */
interface StageResult extends PhaseResult {
  readonly name: string;
  readonly longestGapMs: number;
  readonly resumed: number;
  readonly relists: number;
}

/** The stages, and the state at the end. */
export interface FailoverResult {
  readonly stages: readonly StageResult[];
  readonly notReadyNodes: number;
  /** Whether the Node that stopped renewing after the last fault became NotReady. */
  readonly wasJudging: boolean;
  readonly controllerManagerExit: string | undefined;
  readonly watches: WatchCounts;
  readonly missedEvents: number;
  readonly flood: FloodResult | undefined;
}

const CLUSTER_FLAGS = ['--apiservers=2'];
const WAIT_STEP_SECONDS = 2;
/** Well beyond the controller manager's grace period of 50 s. */
const WAIT_SECONDS_MAX = 120;
const LAST_EVENT_MS_MAX = 30_000;

/** The stage's `inject` that kills the store's leader. */
export async function killLeader(cluster: ProcessCluster): Promise<void> {
  process.kill((await cluster.leader()).pid, 'SIGKILL');
}

/** An `inject` that kills an API server, which the supervisor restarts, or pauses it for good. */
export function signalApiServer(
  index: number,
  signal: 'SIGKILL' | 'SIGSTOP',
): NonNullable<Stage['inject']> {
  return (cluster) => {
    const pid = cluster.upFile().processes.filter(({ role }) => role === 'apiserver')[index]?.pid;
    if (pid === undefined || pid <= 0) throw new Error(`API server ${index + 1} is not running`);
    process.kill(pid, signal);
    return signal === 'SIGSTOP' ? () => void process.kill(pid, 'SIGCONT') : undefined;
  };
}

/** Runs the plan on a new cluster. */
export async function measureFailover(plan: FailoverPlan): Promise<FailoverResult> {
  const api = await startApiCluster(
    [...LOAD_USERS, CONTROLLER_MANAGER],
    { node: [process.execPath], command: plan.command ?? THIS_BUILD.command },
    CLUSTER_FLAGS,
  );
  const load = new KubeletLoad(api.target, plan);
  const judge = new NodeJudge(api);
  const undos: (() => unknown)[] = [];
  try {
    plan.onStep?.('creating the objects');
    await load.fill({ areNodesReady: true });
    await load.watch();
    plan.onStep?.('starting the controller manager');
    // Renewals go on while the controller manager starts.
    let hasStarted = false;
    const starting = judge.start(plan.controllerManagerFlags).finally(() => (hasStarted = true));
    await Promise.all([starting, runUntil(load, () => Promise.resolve(hasStarted))]);
    load.takeLongestGapMs();
    const stopFlood =
      plan.events > 0 ? startEventFlood(KUBELETS.map(api.target), plan.events) : undefined;
    if (stopFlood !== undefined) undos.push(stopFlood);
    const stages = await runStages(plan, { load, cluster: api.processes, undos });
    plan.onStep?.('one Node stops renewing its Lease');
    judge.abandonControlNode();
    const wasJudging = await runUntil(load, () => judge.isControlNodeNotReady());
    return {
      flood: await stopFlood?.(),
      notReadyNodes: await judge.notReadyNodes(),
      stages: await Promise.all(stages),
      wasJudging,
      controllerManagerExit: judge.exitLog,
      missedEvents: await load.stalePods(LAST_EVENT_MS_MAX),
      watches: { ...load.watches },
    };
  } finally {
    for (const undo of undos) await undo();
    load.close();
    await judge.close();
    await api.close();
  }
}

/** Resolves at the end of the last stage, whose slow renewals may still be in flight. */
async function runStages(
  { stages, onStep }: FailoverPlan,
  {
    load,
    cluster,
    undos,
  }: { load: KubeletLoad; cluster: ProcessCluster; undos: (() => unknown)[] },
): Promise<readonly Promise<StageResult>[]> {
  const count = (text: string): number => cluster.output.split(text).length;
  const hasRestarted = (): boolean => count('is running again') >= count('killed by SIGKILL');
  const results: Promise<StageResult>[] = [];
  for (const { name, seconds, inject } of stages) {
    onStep?.(name);
    const before = { ...load.watches };
    // The next stage does not wait for this one's slow renewals, or the load would pause.
    const phase = load.run(seconds);
    const over = sleep(seconds * 1000);
    const undo = await inject?.(cluster);
    if (typeof undo === 'function') undos.push(undo);
    await over;
    // One fault at a time.
    if (!hasRestarted()) await runUntil(load, () => Promise.resolve(hasRestarted()));
    const seen = {
      name,
      longestGapMs: load.takeLongestGapMs(),
      relists: load.watches.relists - before.relists,
      resumed: load.watches.resumed - before.resumed,
    };
    results.push(phase.then((result) => ({ ...result, ...seen })));
  }
  return results;
}

/** Keeps the load going. Resolves with false if the condition does not come true in time. */
async function runUntil(load: KubeletLoad, condition: () => Promise<boolean>): Promise<boolean> {
  for (let seconds = 0; seconds < WAIT_SECONDS_MAX; seconds += WAIT_STEP_SECONDS) {
    void load.run(WAIT_STEP_SECONDS);
    const [isTrue] = await Promise.all([condition(), sleep(WAIT_STEP_SECONDS * 1000)]);
    if (isTrue) return true;
  }
  return false;
}

/** What a failover must not do, in words. */
export function problemsOf(result: FailoverResult, nodes: number): readonly string[] {
  const { open, relists } = result.watches;
  return [
    result.notReadyNodes > 0 && `${result.notReadyNodes} Nodes became NotReady`,
    !result.wasJudging && 'a Node that stopped renewing its Lease stayed Ready',
    result.controllerManagerExit !== undefined &&
      `the controller manager exited:\n${result.controllerManagerExit}`,
    relists > 0 && `${relists} watches needed a relist`,
    open < nodes && `only ${open} watches are open`,
    result.missedEvents > 0 && `${result.missedEvents} status changes reached no watch`,
  ].filter((problem) => problem !== false);
}

/** Prints a table for each build. Returns the exit code, which is 1 after a problem. */
export async function benchNodesFailover(
  { share, ...given }: FailoverOptions,
  beside: readonly Build[],
): Promise<number> {
  if (missingPrograms('kube-controller-manager') !== false) {
    console.error('This benchmark needs kube-controller-manager on PATH.');
    return 2;
  }
  printMachine();
  const budget = share === undefined ? undefined : await measureBudget(share);
  const size = budget && sizeFor(budget);
  const options = { ...given, ...size };
  const { seconds } = options;
  const stages = [
    // By default the first API server dies shortly before its watches get their second bookmark.
    { name: 'no fault', seconds: 4 * seconds },
    { name: "the store's leader is killed", seconds, inject: killLeader },
    {
      name: 'one API server is killed',
      seconds: 2 * seconds,
      inject: signalApiServer(0, 'SIGKILL'),
    },
    { name: 'the other is killed', seconds: 2 * seconds, inject: signalApiServer(1, 'SIGKILL') },
    { name: 'the first hangs', seconds: 2 * seconds, inject: signalApiServer(0, 'SIGSTOP') },
  ];
  let exitCode = 0;
  for (const { name: side, command } of sidesOf(beside)) {
    // keelson's own controller publishes the CA, which this one is not given.
    const controllerManagerFlags = ['--controllers=*,-root-ca-certificate-publisher-controller'];
    const startMs = performance.now();
    const onStep = (name: string): void =>
      console.error(`${Math.round((performance.now() - startMs) / 1000)} s: ${name}`);
    const plan = { ...options, command, controllerManagerFlags, stages, onStep };
    const result = await measureFailover(plan);
    print(`${side}, ${describeSize(options, budget)}`, result);
    for (const problem of problemsOf(result, options.nodes)) {
      console.error(`Failed: ${problem}`);
      exitCode = 1;
    }
  }
  return exitCode;
}

/** Measures this build only, so that all sides get the same load. */
async function measureBudget(share: number): Promise<Budget> {
  const capacity = await measureCapacity(CLUSTER_FLAGS);
  console.error(`The capacity is ${formatValue(capacity)} renewals/s.`);
  return { capacity, share };
}

function print(title: string, result: FailoverResult): void {
  console.log(
    `| ${title} | renewal p99 | longest gap in renewals | failed renewals | watches resumed | relists |`,
  );
  console.log(`|${'---|'.repeat(6)}`);
  for (const { name, p99Ms, longestGapMs, failedRenewals, resumed, relists } of result.stages) {
    const times = [`${formatValue(p99Ms)} ms`, `${(longestGapMs / 1000).toFixed(1)} s`];
    console.log(`| ${[name, ...times, failedRenewals, resumed, relists].join(' | ')} |`);
  }
  console.log(`\nNodes that became NotReady: ${result.notReadyNodes}`);
  console.log(
    `The Node that stopped renewing became NotReady: ${result.wasJudging ? 'yes' : 'no'}`,
  );
  console.log(`Status changes that no watch saw: ${result.missedEvents}`);
  if (result.flood === undefined) return;
  console.log(`Events: ${formatValue(result.flood.perSecond)}/s, ${result.flood.failed} failed`);
}
