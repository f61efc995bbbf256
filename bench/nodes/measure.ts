/** Takes one cluster through the phases of the kubelets' load. */
import type { ApiCluster } from '../harness/api-cluster';
import { proportionalBytes, sumUsage } from '../harness/process-usage';
import { startEventFlood, type FloodResult } from './event-flood';
import { KubeletLoad, KUBELETS, type ClusterSize, type PhaseResult } from './kubelet-load';
import type { WatchCounts } from './pod-watch';

/** The size of the cluster, and the length of each phase. */
export interface NodesOptions extends ClusterSize {
  readonly seconds: number;
  /** Creates of Events in flight; 0 for no flood. */
  readonly events: number;
}

/** A phase, with the CPU time per second of all servers and of this process. */
interface MeasuredPhase extends PhaseResult {
  readonly cores: number;
  readonly clientCores: number;
}

/** One side's column. */
export interface NodesResult {
  readonly fillSeconds: number;
  readonly watchSeconds: number;
  readonly steady: MeasuredPhase;
  readonly withLists: MeasuredPhase;
  readonly withEvents: (MeasuredPhase & FloodResult) | undefined;
  /** Before the flood, with the watches still open. */
  readonly memoryBytes: number;
  readonly watches: WatchCounts;
  readonly stalePods: number;
}

const LAST_EVENT_MS_MAX = 5_000;

/** Fills the cluster, warms it up for one phase, and measures the others. */
export async function measureNodes(
  cluster: ApiCluster,
  options: NodesOptions,
): Promise<NodesResult> {
  const { seconds } = options;
  const pids = [...cluster.pids, ...(cluster.supervisor === undefined ? [] : [cluster.supervisor])];
  const load = new KubeletLoad(cluster.target, options);
  try {
    const fillSeconds = await secondsOf(() => load.fill());
    const watchSeconds = await secondsOf(() => load.watch());
    await load.run(seconds);
    const steady = await measurePhase(pids, () => load.run(seconds));
    const withLists = await measurePhase(pids, () => load.run(seconds, { hasLists: true }));
    const memoryBytes = pids.reduce((total, pid) => total + proportionalBytes(pid), 0);
    let withEvents: NodesResult['withEvents'];
    if (options.events > 0) {
      const stopFlood = startEventFlood(KUBELETS.map(cluster.target), options.events);
      withEvents = {
        ...(await measurePhase(pids, () => load.run(seconds))),
        ...(await stopFlood()),
      };
    }
    const stalePods = await load.stalePods(LAST_EVENT_MS_MAX);
    const watches = { ...load.watches };
    return {
      fillSeconds,
      watchSeconds,
      steady,
      withLists,
      withEvents,
      memoryBytes,
      watches,
      stalePods,
    };
  } finally {
    load.close();
  }
}

async function measurePhase(
  pids: readonly number[],
  run: () => Promise<PhaseResult>,
): Promise<MeasuredPhase> {
  const serversBefore = sumUsage(pids).cpuSeconds;
  const clientBefore = process.cpuUsage();
  const startMs = performance.now();
  const result = await run();
  const seconds = (performance.now() - startMs) / 1000;
  const { user, system } = process.cpuUsage(clientBefore);
  const cores = (sumUsage(pids).cpuSeconds - serversBefore) / seconds;
  return { ...result, cores, clientCores: (user + system) / 1e6 / seconds };
}

async function secondsOf(work: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}
