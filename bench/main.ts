/** `npm run bench -- NAME`: benchmarks that a stranger can run again. None asserts a speed. */
import { parseArgs } from 'node:util';
import { systemCode } from '../base/node';
import { benchCatchUp } from './catch-up/catch-up';
import { CATCH_UP_PARTS } from './catch-up/scenarios';
import { benchEtcd, ETCD_PARTS } from './etcd/etcd';
import { benchFailover, FAILOVER_PARTS } from './failover/failover';
import { findBuilds, type ClusterRun } from './harness/builds';
import { runtimeOf, type Runtime } from './harness/comparison';
import { benchInspection } from './inspection/inspection';
import { benchKind } from './kind/kind';
import { benchBuilds, BUILD_PARTS } from './kubernetes/builds';
import { benchKubernetes, KUBERNETES_PARTS } from './kubernetes/kubernetes';
import { benchLibrary } from './library/library';
import { benchExpiry } from './maintenance/expiry';
import { benchBackup } from './maintenance/backup';
import { benchMaintenance } from './maintenance/maintenance';
import { benchMixed, MIXED_PARTS } from './mixed/mixed';
import { benchNodesFailover } from './nodes/failover';
import { benchNodes, NODES_PARTS } from './nodes/nodes';
import { benchOperators, OPERATOR_PARTS } from './operators/operators';
import { benchOverload, OVERLOAD_PARTS } from './overload/overload';
import { benchPage } from './page/page';
import { benchQuiet } from './quiet/quiet';
import { benchLarge } from './sizes/large';
import { benchSizes, SIZES_PARTS } from './sizes/sizes';
import { benchStore, STORE_PARTS } from './store/store';
import { benchTestKit } from './test-kit/test-kit';
import { benchRetention, RETENTION_PARTS } from './updates/retention';
import { benchUpdates, UPDATES_PARTS } from './updates/updates';
import { WORK_PARTS } from './meter/subjects';
import { benchWork } from './meter/work';
import { benchWorkloads, WORKLOAD_PARTS } from './workloads/workloads';

const USAGE = `Usage: npm run bench -- store [--only PART,...] [--json] [--versions N]
       npm run bench -- etcd [--only PART,...] [--seconds N] [--members N] [--beside BUILD]...
                             [--node PATH]...
       npm run bench -- updates [--only PART,...] [--seconds N] [--members N] [--beside BUILD]...
                                [--node PATH]...
       npm run bench -- retention [--only PART,...] [--node PATH]...
       npm run bench -- mixed [--only PART,...] [--seconds N] [--members N] [--beside BUILD]...
                              [--node PATH]... [--rows REGEXP]
       npm run bench -- overload [--only PART,...] [--seconds N] [--members N] [--beside BUILD]...
                                 [--node PATH]...
       npm run bench -- work [--only PART,...] [--beside BUILD]... [--in-flight N] [--functions]
       npm run bench -- maintenance [--gib N] [--members N] [--minutes N] [--puts N]
                                    [--node PATH]...
       npm run bench -- backup [--gib N] [--beside BUILD]... [--node PATH]...
       npm run bench -- catch-up [--only PART,...] [--gib N] [--seconds N] [--puts N]
                                 [--beside BUILD]... [--node PATH]...
       npm run bench -- sizes [--only PART,...] [--sizes SIZE,...] [--sides PATTERN] [--dir DIR]
                              [--beside BUILD]... [--node PATH]...
       npm run bench -- large [--gib N] [--puts N] [--dir DIR] [--node PATH]
       npm run bench -- expiry [--leases N] [--members N] [--beside BUILD]...
       npm run bench -- quiet [--seconds N] [--beside BUILD]...
       npm run bench -- kubernetes [--only PART,...] [--seconds N] [--node PATH]...
       npm run bench -- builds --beside BUILD... [--only PART,...] [--rounds N] [--node PATH]...
       npm run bench -- nodes [--only PART,...] [--nodes N] [--pods N] [--seconds N]
                              [--interval N] [--events N] [--failover] [--faults N]
                              [--beside BUILD]... [--node PATH]...
       npm run bench -- failover [--only PART,...] [--tries N]
       npm run bench -- operators [--only PART,...]
       npm run bench -- library [--rounds N] [--beside BUILD]...
       npm run bench -- testing [--node PATH]...
       npm run bench -- kind
       npm run bench -- workloads [--only PART,...]
       npm run bench -- inspection [--seconds N]
       npm run bench -- page [--only NAME,...] [--skip NAME,...] [--dir DIR]

  store   puts on three replicas during a compaction, next to three etcd members where etcd
          is installed (Debian: etcd-server); parts: ${Object.keys(STORE_PARTS).join(', ')}
  etcd    three replicas beside three etcd members (from PATH), both over etcd's gRPC API;
          in the part requests, also over keelson's own protocol; the last needs kube-apiserver
          and h2load; parts: ${Object.keys(ETCD_PARTS).join(', ')}
  updates  keelson etcd beside etcd (from PATH) at the work that Kubernetes gives them; the last
          needs kube-apiserver; parts: ${Object.keys(UPDATES_PARTS).join(', ')}
  retention  those updates with and without retained history, on an aged member;
          parts: ${Object.keys(RETENTION_PARTS).join(', ')}
  mixed   each kind of read on an idle store and beside writes, on quiet and on busy cores,
          beside etcd (from PATH); the last part needs kube-apiserver;
          parts: ${Object.keys(MIXED_PARTS).join(', ')}
  overload  acknowledged puts against the offered load, up to ten times the capacity, beside
          etcd (from PATH); parts: ${Object.keys(OVERLOAD_PARTS).join(', ')}
  work    calls, promises, trips through the event loop, bytes, full collections and, with Linux's
          perf, system calls, syncs and instructions of one request in each process;
          parts: ${Object.keys(WORK_PARTS).join(', ')}
  maintenance  a large store under steady overwrites: keelson etcd, then etcd (from PATH)
          with a defragmentation; needs 2.5 times the data of all members on disk
  backup  a member's backup, and a restore of etcd's backup, beside etcd and etcdctl (from PATH);
          etcdutl restores if it is there
  catch-up  how soon one of three members serves again under steady updates, beside etcd and
          etcdctl (from PATH); parts: ${Object.keys(CATCH_UP_PARTS).join(', ')}
  sizes   one member of each size, beside etcd (from PATH);
          parts: ${Object.keys(SIZES_PARTS).join(', ')}
  large   a full member grows to three, under updates, a kill, a replacement, a delete and a
          compaction; it checks every key, and needs 3.5 times the data on disk
  expiry  puts and renewals while leases of 1,000 scattered keys each fall due together,
          beside etcd (from PATH)
  quiet   the bytes that reach the disk for five small updates a second: one member, three and
          openStore, beside etcd (from PATH); needs Linux, and root for loop devices
  kubernetes  keelson up beside kube-apiserver on three etcd members, driven by h2load
          (all from PATH); parts: ${Object.keys(KUBERNETES_PARTS).join(', ')}
  builds  keelson up beside other builds of it, driven by h2load (from PATH);
          parts: ${Object.keys(BUILD_PARTS).join(', ')}
  nodes   keelson up and kube-apiserver under the Lease renewals, Pod watches and status changes
          of many kubelets; parts: ${Object.keys(NODES_PARTS).join(', ')}
  failover  what API clients of the same two see when the store's leader fails;
          parts: ${Object.keys(FAILOVER_PARTS).join(', ')}
  operators  the envtest stand-ins beside kube-apiserver on one etcd without fsync
          (both from PATH); parts: ${Object.keys(OPERATOR_PARTS).join(', ')}
  library  keelson/store from its tarball beside @deno/kv, better-sqlite3 and lmdb, which npm
          installs into a temporary folder; other builds must be 0.6.0 or later
  testing  startKeelson() beside the same: start, creates, reset, fork and memory
  kind    the stand-in for kind: a cluster's start, a Pod's start, and memory per Pod
  workloads  the simulated controllers, also beside kube-controller-manager and kube-scheduler
          (both from PATH); parts: ${Object.keys(WORKLOAD_PARTS).join(', ')}
  inspection  what an open inspection page costs a large, busy cluster
  page    runs the commands of docs/performance.md, or those that begin with a NAME, and writes
          their tables into it; delete an output in .cache/performance/ to measure it again

  --only PART   these parts (default: all)
  --rows REGEXP  only the rows of mixed that match, such as "quiet: get$" or "busy: pages"
  --json        print JSON (store only)
  --node PATH   run keelson's servers on this Node.js; repeat it to compare several
  --beside BUILD  also measure a release from 0.4.0 on, a later git revision, or the folder of
                a built checkout
  --rounds N    how often each build is measured (default 5)
  --in-flight N  requests at a time (default 1; with more, the counts vary with the batches)
  --functions   list the calls of each function, and count nothing else
  --seconds N   how long each load is measured (default 5, 15 for overload, 20 for nodes,
                0.4 for mixed, 300 for quiet); for catch-up, how long the outage lasts (default 60)
  --nodes N     how many Nodes send the load (default 5000)
  --pods N      how many Pods they share (default 15000)
  --interval N  seconds between a Node's renewals (default 10)
  --events N    add a flood of Events, with N creates in flight
  --failover    kill and pause keelson's processes under that load, while a real
                kube-controller-manager (from PATH) judges the Nodes
  --faults N    with --failover: only the first N of its four faults
  --versions N  how many old versions are compacted (default 1000000)
  --tries N     how often a failover is tried (default 20)
  --members N   on each side (default 3, and 1 for updates, mixed, maintenance and expiry)
  --leases N    how many leases expire (default 80)
  --gib N       the size of the large store's values (default 8, 2 for catch-up, 0.3 for backup,
                16 for large)
  --sizes SIZE  GB of values, or keys for ten million small ones (default 0,0.2,2,8)
  --sides PATTERN  only the sides whose name matches
  --dir DIR     keep the filled stores there, and use those that it has
  --minutes N   how long it is overwritten (default 10)
  --puts N      how many keys are overwritten in a second (default 250; for catch-up,
                half of keelson's best rate)`;

const BENCHMARKS = [
  'store',
  'etcd',
  'updates',
  'retention',
  'mixed',
  'overload',
  'work',
  'maintenance',
  'backup',
  'catch-up',
  'sizes',
  'large',
  'expiry',
  'quiet',
  'kubernetes',
  'builds',
  'nodes',
  'failover',
  'operators',
  'library',
  'testing',
  'kind',
  'workloads',
  'inspection',
  'page',
];
const NUMBERS = [
  'seconds',
  'versions',
  'tries',
  'rounds',
  'gib',
  'members',
  'minutes',
  'puts',
  'in-flight',
  'nodes',
  'pods',
  'interval',
  'events',
  'faults',
  'leases',
] as const;
const DEFAULT_SECONDS: Readonly<Record<string, string>> = {
  mixed: '0.4',
  overload: '15',
  nodes: '20',
  quiet: '300',
  'catch-up': '60',
};
const DEFAULT_GIB: Readonly<Record<string, string>> = {
  backup: '0.3',
  'catch-up': '2',
  large: '16',
};

const FLAGS = {
  json: { type: 'boolean', default: false },
  only: { type: 'string' },
  skip: { type: 'string' },
  rows: { type: 'string', default: '' },
  node: { type: 'string', multiple: true },
  seconds: { type: 'string' },
  versions: { type: 'string', default: '1000000' },
  tries: { type: 'string', default: '20' },
  rounds: { type: 'string', default: '5' },
  gib: { type: 'string' },
  members: { type: 'string' },
  sizes: { type: 'string', default: '0,0.2,2,8' },
  sides: { type: 'string', default: '' },
  dir: { type: 'string' },
  minutes: { type: 'string', default: '10' },
  puts: { type: 'string' },
  nodes: { type: 'string', default: '5000' },
  pods: { type: 'string', default: '15000' },
  interval: { type: 'string', default: '10' },
  events: { type: 'string' },
  failover: { type: 'boolean', default: false },
  faults: { type: 'string', default: '4' },
  leases: { type: 'string', default: '80' },
  beside: { type: 'string', multiple: true },
  'in-flight': { type: 'string', default: '1' },
  functions: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

type Values = ReturnType<typeof parseArgs<{ options: typeof FLAGS }>>['values'];

async function main(): Promise<number> {
  const { positionals, values } = parseArgs({ allowPositionals: true, options: FLAGS });
  const name = positionals[0] ?? '';
  if (values.help || positionals.length !== 1 || !BENCHMARKS.includes(name)) {
    console.log(USAGE);
    return values.help ? 0 : 2;
  }
  if (name === 'page') return benchPage(values);
  values.seconds ??= DEFAULT_SECONDS[name] ?? '5';
  values.members ??= ['updates', 'mixed', 'maintenance', 'expiry'].includes(name) ? '1' : '3';
  values.gib ??= DEFAULT_GIB[name] ?? '8';
  if (name === 'maintenance' || name === 'large') values.puts ??= '250';
  return hasValidNumbers(values) ? run(name, values) : 2;
}

async function run(name: string, values: Values): Promise<number> {
  const runtimes = (values.node ?? [process.execPath]).map(runtimeOf);
  if (name === 'testing') return benchTestKit(runtimes);
  if (name === 'kind') return benchKind();
  const beside = findBuilds(values.beside ?? []);
  if (beside === undefined) return 2;
  if (name === 'sizes' || name === 'large') return runBySize(name, values, beside, runtimes);
  const { only, json } = values;
  const number = (flag: (typeof NUMBERS)[number]): number => Number(values[flag]);
  const seconds = number('seconds');
  const clusterRun = { seconds, members: number('members'), beside };
  if (name === 'backup') return benchBackup(Number(values.gib), runtimes, beside);
  if (name === 'quiet') return benchQuiet(seconds, beside);
  if (name === 'library') return benchLibrary(number('rounds'), beside);
  if (name === 'expiry') return benchExpiry(number('leases'), number('members'), beside);
  if (name === 'catch-up') {
    const parts = partsOf(CATCH_UP_PARTS, only);
    const putsPerSecond = values.puts === undefined ? undefined : number('puts');
    const options = { gib: number('gib'), seconds, putsPerSecond, beside };
    return parts === undefined ? 2 : benchCatchUp({ ...options, parts }, runtimes);
  } else if (name === 'store') {
    const parts = partsOf(STORE_PARTS, only);
    if (parts === undefined) return 2;
    await benchStore(parts, { versions: number('versions') }, { json });
  } else if (name === 'etcd' || name === 'updates' || name === 'mixed' || name === 'overload') {
    return runBesideEtcd(name, values, clusterRun, runtimes);
  } else if (name === 'retention') {
    const parts = partsOf(RETENTION_PARTS, only);
    return parts === undefined ? 2 : benchRetention(parts, runtimes);
  } else if (name === 'work') {
    const parts = partsOf(WORK_PARTS, only);
    const options = { beside, listsFunctions: values.functions, inFlight: number('in-flight') };
    return parts === undefined ? 2 : benchWork(parts, options);
  } else if (name === 'maintenance') {
    const size = { gib: number('gib'), members: number('members'), minutes: number('minutes') };
    return benchMaintenance({ ...size, putsPerSecond: number('puts') }, runtimes);
  } else if (name === 'kubernetes') {
    const parts = partsOf(KUBERNETES_PARTS, only);
    return parts === undefined ? 2 : benchKubernetes(parts, seconds, runtimes);
  } else if (name === 'builds') {
    const parts = partsOf(BUILD_PARTS, only);
    const options = { beside, rounds: number('rounds') };
    return parts === undefined ? 2 : benchBuilds(parts, options, runtimes);
  } else if (name === 'nodes') {
    const parts = partsOf(NODES_PARTS, only);
    const options = {
      nodes: Math.ceil(number('nodes')),
      pods: Math.ceil(number('pods')),
      renewSeconds: number('interval'),
      seconds,
      events: Math.ceil(Number(values.events ?? 0)),
    };
    if (values.failover) return benchNodesFailover(options, number('faults'), runtimes, beside);
    return parts === undefined ? 2 : benchNodes(parts, options, runtimes, beside);
  } else if (name === 'failover') {
    const parts = partsOf(FAILOVER_PARTS, only);
    return parts === undefined ? 2 : benchFailover(parts, number('tries'));
  } else if (name === 'operators') {
    const parts = partsOf(OPERATOR_PARTS, only);
    return parts === undefined ? 2 : benchOperators(parts);
  } else if (name === 'workloads') {
    const parts = partsOf(WORKLOAD_PARTS, only);
    return parts === undefined ? 2 : benchWorkloads(parts);
  } else {
    await benchInspection(seconds);
  }
  return 0;
}

async function runBySize(
  name: 'sizes' | 'large',
  { only, sizes, sides, dir: directory, gib, puts }: Values,
  beside: ClusterRun['beside'],
  runtimes: readonly Runtime[],
): Promise<number> {
  if (name === 'large') {
    return benchLarge({ gib: Number(gib), putsPerSecond: Number(puts), directory }, runtimes);
  }
  const parts = partsOf(SIZES_PARTS, only);
  const options = { sizes: sizes.split(','), sides: RegExp(sides), directory, beside };
  return parts === undefined ? 2 : benchSizes({ ...options, parts }, runtimes);
}

async function runBesideEtcd(
  name: 'etcd' | 'updates' | 'mixed' | 'overload',
  { only, rows }: Values,
  clusterRun: ClusterRun,
  runtimes: readonly Runtime[],
): Promise<number> {
  if (name === 'etcd') {
    const parts = partsOf(ETCD_PARTS, only);
    return parts === undefined ? 2 : benchEtcd(parts, clusterRun, runtimes);
  } else if (name === 'updates') {
    const parts = partsOf(UPDATES_PARTS, only);
    return parts === undefined ? 2 : benchUpdates(parts, clusterRun, runtimes);
  } else if (name === 'mixed') {
    const parts = partsOf(MIXED_PARTS, only);
    return parts === undefined ? 2 : benchMixed(parts, clusterRun, runtimes, RegExp(rows));
  }
  const parts = partsOf(OVERLOAD_PARTS, only);
  return parts === undefined ? 2 : benchOverload(parts, clusterRun, runtimes);
}

/** Prints the first number that is not above 0. */
function hasValidNumbers(values: Partial<Record<(typeof NUMBERS)[number], string>>): boolean {
  const flag = NUMBERS.find((each) => values[each] !== undefined && !(Number(values[each]) > 0));
  if (flag === undefined) return true;
  console.error(`Invalid --${flag} ${String(values[flag])}: a number above 0 is needed`);
  return false;
}

/** The parts that `--only` names, all without it; undefined if one is unknown, which is said. */
function partsOf<Name extends string>(
  known: Readonly<Record<Name, unknown>>,
  only: string | undefined,
): readonly Name[] | undefined {
  const parts = only?.split(',') ?? Object.keys(known);
  const unknown = parts.find((part) => !Object.hasOwn(known, part));
  if (unknown === undefined) return parts as Name[];
  console.error(`Invalid --only ${unknown}: the parts are ${Object.keys(known).join(', ')}`);
  return undefined;
}

main().then(
  (code) => (process.exitCode = code),
  (error: unknown) => {
    const isUsage = systemCode(error)?.startsWith('ERR_PARSE_ARGS_') === true;
    // The first sentence names the flag; the rest is advice that does not apply here.
    if (isUsage) console.error(`${(error as Error).message.split(/\.\s/)[0]}. See --help.`);
    else console.error(error);
    // Servers that are still running would keep this process alive.
    process.exit(isUsage ? 2 : 1);
  },
);
