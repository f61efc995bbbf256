/** The benchmarks by name. Each reads its flags before anything is built or started. */
import { benchCatchUp } from './catch-up/catch-up';
import { CATCH_UP_PARTS } from './catch-up/scenarios';
import { benchChores } from './chores/chores';
import { CHORES_PARTS } from './chores/parts';
import { benchEtcd, ETCD_PARTS } from './etcd/etcd';
import { benchFailover, FAILOVER_PARTS } from './failover/failover';
import { partsOf, UsageError, type Flags } from './flags';
import type { Build, ClusterRun } from './harness/builds';
import { benchBuilds, BUILD_PARTS } from './kubernetes/builds';
import { benchKubernetes, KUBERNETES_PARTS } from './kubernetes/kubernetes';
import { benchLibrary } from './library/library';
import { benchBackup } from './maintenance/backup';
import { benchMixed, MIXED_PARTS } from './mixed/mixed';
import { benchNodesFailover } from './nodes/failover';
import { benchNodes, NODES_PARTS } from './nodes/nodes';
import { benchOperators, OPERATOR_PARTS } from './operators/operators';
import { benchOverload } from './overload/overload';
import { benchPage } from './page/page';
import { benchQuiet } from './quiet/quiet';
import { benchSizes, SIZES_PARTS } from './sizes/sizes';
import { benchTestKit } from './test-kit/test-kit';
import { benchUpdates, UPDATES_PARTS } from './updates/updates';
import { benchGrowth } from './meter/growth/growth';
import { GROWTH_PARTS } from './meter/growth/parts';
import { WORK_PARTS } from './meter/subjects';
import { benchWork } from './meter/work';

/** Runs a benchmark, also on these other builds. Returns the exit code. */
export type Run = (beside: readonly Build[]) => number | Promise<number>;

type Plan = (flags: Flags) => Run;

const BENCHMARKS: Readonly<Record<string, Plan>> = {
  etcd(flags) {
    const parts = partsOf(ETCD_PARTS, flags);
    return (beside) => benchEtcd(parts, clusterRun(flags, { seconds: 5, members: 3, beside }));
  },
  updates(flags) {
    const parts = partsOf(UPDATES_PARTS, flags);
    return (beside) => benchUpdates(parts, clusterRun(flags, { seconds: 5, members: 1, beside }));
  },
  mixed(flags) {
    const parts = partsOf(MIXED_PARTS, flags);
    const rows = RegExp(flags.rows);
    return (beside) =>
      benchMixed(parts, clusterRun(flags, { seconds: 0.4, members: 1, beside }), rows);
  },
  overload: (flags) => (beside) =>
    benchOverload(clusterRun(flags, { seconds: 15, members: 3, beside })),
  work: (flags) => (flags.growth ? planGrowth(flags) : planWork(flags)),
  backup({ gib = 0.3, 'value-bytes': valueBytes }) {
    return (beside) => benchBackup({ gib: Number(gib), valueBytes: Number(valueBytes) }, beside);
  },
  'catch-up'(flags) {
    const parts = partsOf(CATCH_UP_PARTS, flags);
    const size = { gib: Number(flags.gib ?? 2), seconds: Number(flags.seconds ?? 60) };
    return (beside) => benchCatchUp({ ...size, parts, beside });
  },
  sizes(flags) {
    const parts = partsOf(SIZES_PARTS, flags);
    const sizes = flags.sizes.split(',');
    return (beside) => benchSizes({ parts, sizes, directory: flags.dir, beside });
  },
  chores(flags) {
    const parts = partsOf(CHORES_PARTS, flags);
    const size = { gib: Number(flags.gib ?? 2), members: Number(flags.members ?? 3) };
    return (beside) => benchChores({ ...size, parts, directory: flags.dir, beside });
  },
  quiet: (flags) => (beside) => benchQuiet(Number(flags.seconds ?? 300), beside),
  kubernetes(flags) {
    const parts = partsOf(KUBERNETES_PARTS, flags);
    return () => benchKubernetes(parts, Number(flags.seconds ?? 5));
  },
  builds(flags) {
    const parts = partsOf(BUILD_PARTS, flags);
    return (beside) => benchBuilds(parts, { beside, rounds: Number(flags.rounds) });
  },
  nodes: planNodes,
  failover(flags) {
    const parts = partsOf(FAILOVER_PARTS, flags);
    return () => benchFailover(parts, Number(flags.tries));
  },
  operators(flags) {
    const parts = partsOf(OPERATOR_PARTS, flags);
    return () => benchOperators(parts);
  },
  library: (flags) => (beside) => benchLibrary(Number(flags.rounds), beside),
  testing: () => benchTestKit,
  page:
    ({ only, skip, dir, 'dry-run': isDryRun }) =>
    () =>
      benchPage({ only, skip, dir, isDryRun }),
};

/** Undefined unless `names` is one benchmark. Throws if its flags are wrong. */
export function planBenchmark(names: readonly string[], flags: Flags): Run | undefined {
  const [name = ''] = names;
  if (names.length !== 1 || !Object.hasOwn(BENCHMARKS, name)) return undefined;
  if (flags['dry-run'] && name !== 'page') throw new UsageError('Only page has --dry-run');
  return BENCHMARKS[name]?.(flags);
}

function clusterRun({ seconds, members }: Flags, defaults: ClusterRun): ClusterRun {
  return {
    ...defaults,
    seconds: Number(seconds ?? defaults.seconds),
    members: Number(members ?? defaults.members),
  };
}

function planWork(flags: Flags): Run {
  const parts = partsOf(WORK_PARTS, flags);
  const options = { listsFunctions: flags.functions, inFlight: Number(flags['in-flight']) };
  return (beside) => benchWork(parts, { ...options, beside });
}

function planGrowth(flags: Flags): Run {
  const parts = partsOf(GROWTH_PARTS, flags);
  const options = { rows: RegExp(flags.rows), deadlineMs: 1000 * Number(flags.seconds ?? 120) };
  return (beside) => benchGrowth(parts, { ...options, beside });
}

function planNodes(flags: Flags): Run {
  const options = {
    nodes: Math.ceil(Number(flags.nodes)),
    pods: Math.ceil(Number(flags.pods)),
    seconds: Number(flags.seconds ?? 20),
    events: Math.ceil(Number(flags.events ?? 0)),
  };
  const share = flags.share === undefined ? undefined : Number(flags.share);
  if (flags.failover) return (beside) => benchNodesFailover({ ...options, share }, beside);
  if (share !== undefined) throw new UsageError('--share needs --failover');
  const parts = partsOf(NODES_PARTS, flags);
  return (beside) => benchNodes(parts, options, beside);
}
