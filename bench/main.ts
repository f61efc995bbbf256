/** `npm run bench -- NAME`: benchmarks that a stranger can run again. None asserts a speed. */
import { parseArgs } from 'node:util';
import { systemCode } from '../base/node';
import { benchCatchUp } from './catch-up/catch-up';
import { CATCH_UP_PARTS } from './catch-up/scenarios';
import { benchChores } from './chores/chores';
import { CHORES_PARTS } from './chores/parts';
import { benchEtcd, ETCD_PARTS } from './etcd/etcd';
import { benchFailover, FAILOVER_PARTS } from './failover/failover';
import { findBuilds, type ClusterRun } from './harness/builds';
import { runtimeOf, type Runtime } from './harness/comparison';
import { benchBuilds, BUILD_PARTS } from './kubernetes/builds';
import { benchKubernetes, KUBERNETES_PARTS } from './kubernetes/kubernetes';
import { benchLibrary } from './library/library';
import { benchBackup } from './maintenance/backup';
import { benchMixed, MIXED_PARTS } from './mixed/mixed';
import { benchNodesFailover } from './nodes/failover';
import { benchNodes, NODES_PARTS } from './nodes/nodes';
import { benchOperators, OPERATOR_PARTS } from './operators/operators';
import { benchOverload, OVERLOAD_PARTS } from './overload/overload';
import { benchPage } from './page/page';
import { benchQuiet } from './quiet/quiet';
import { benchSizes, SIZES_PARTS } from './sizes/sizes';
import { benchTestKit } from './test-kit/test-kit';
import { benchUpdates, UPDATES_PARTS } from './updates/updates';
import { USAGE } from './usage';
import { benchGrowth } from './meter/growth/growth';
import { GROWTH_PARTS } from './meter/growth/parts';
import { WORK_PARTS } from './meter/subjects';
import { benchWork } from './meter/work';

const BENCHMARKS = [
  'etcd',
  'updates',
  'mixed',
  'overload',
  'work',
  'backup',
  'catch-up',
  'sizes',
  'chores',
  'quiet',
  'kubernetes',
  'builds',
  'nodes',
  'failover',
  'operators',
  'library',
  'testing',
  'page',
];
const NUMBERS = [
  'seconds',
  'tries',
  'rounds',
  'gib',
  'value-bytes',
  'members',
  'puts',
  'in-flight',
  'nodes',
  'pods',
  'interval',
  'events',
  'faults',
  'share',
  'leases',
  'settle',
] as const;
const DEFAULT_SECONDS: Readonly<Record<string, string>> = {
  mixed: '0.4',
  overload: '15',
  nodes: '20',
  quiet: '300',
  'catch-up': '60',
  chores: '60',
  work: '120',
};
const DEFAULT_GIB: Readonly<Record<string, string>> = {
  backup: '0.3',
  'catch-up': '2',
  chores: '2',
};

const FLAGS = {
  only: { type: 'string' },
  skip: { type: 'string' },
  rows: { type: 'string', default: '' },
  node: { type: 'string', multiple: true },
  seconds: { type: 'string' },
  tries: { type: 'string', default: '20' },
  rounds: { type: 'string', default: '5' },
  gib: { type: 'string' },
  'value-bytes': { type: 'string', default: '8000' },
  members: { type: 'string' },
  sizes: { type: 'string', default: '0,0.2,2,8' },
  sides: { type: 'string', default: '' },
  dir: { type: 'string' },
  puts: { type: 'string' },
  nodes: { type: 'string', default: '5000' },
  pods: { type: 'string', default: '15000' },
  interval: { type: 'string', default: '10' },
  events: { type: 'string' },
  failover: { type: 'boolean', default: false },
  faults: { type: 'string', default: '4' },
  share: { type: 'string' },
  fs: { type: 'string', default: 'ext4' },
  leases: { type: 'string', default: '80' },
  settle: { type: 'string', default: '60' },
  beside: { type: 'string', multiple: true },
  'in-flight': { type: 'string', default: '1' },
  functions: { type: 'boolean', default: false },
  growth: { type: 'boolean', default: false },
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
  const isAlone = ['updates', 'mixed'].includes(name);
  if (name !== 'chores') values.members ??= isAlone ? '1' : '3';
  values.gib ??= DEFAULT_GIB[name] ?? '8';
  return hasValidNumbers(values) ? run(name, values) : 2;
}

async function run(name: string, values: Values): Promise<number> {
  const runtimes = (values.node ?? [process.execPath]).map(runtimeOf);
  if (name === 'testing') return benchTestKit(runtimes);
  const beside = findBuilds(values.beside ?? []);
  if (beside === undefined) return 2;
  if (name === 'sizes') return runSizes(values, beside, runtimes);
  if (name === 'chores') return runChores(values, beside, runtimes);
  const { only } = values;
  const number = (flag: (typeof NUMBERS)[number]): number => Number(values[flag]);
  const seconds = number('seconds');
  const clusterRun = { seconds, members: number('members'), beside };
  if (name === 'backup') {
    return benchBackup({ gib: number('gib'), valueBytes: number('value-bytes') }, runtimes, beside);
  }
  if (name === 'quiet') return benchQuiet(seconds, values.fs, beside);
  if (name === 'library') return benchLibrary(number('rounds'), beside);
  if (name === 'catch-up') {
    const parts = partsOf(CATCH_UP_PARTS, only);
    const putsPerSecond = values.puts === undefined ? undefined : number('puts');
    const options = { gib: number('gib'), seconds, putsPerSecond, beside };
    return parts === undefined ? 2 : benchCatchUp({ ...options, parts }, runtimes);
  } else if (name === 'etcd' || name === 'updates' || name === 'mixed' || name === 'overload') {
    return runBesideEtcd(name, values, clusterRun, runtimes);
  } else if (name === 'work') {
    return runWork(values, beside);
  } else if (name === 'kubernetes') {
    const parts = partsOf(KUBERNETES_PARTS, only);
    return parts === undefined ? 2 : benchKubernetes(parts, seconds, runtimes);
  } else if (name === 'builds') {
    const parts = partsOf(BUILD_PARTS, only);
    const options = { beside, rounds: number('rounds') };
    return parts === undefined ? 2 : benchBuilds(parts, options, runtimes);
  } else if (name === 'nodes') {
    return runNodes(values, beside, runtimes);
  } else if (name === 'failover') {
    const parts = partsOf(FAILOVER_PARTS, only);
    return parts === undefined ? 2 : benchFailover(parts, number('tries'));
  }
  const parts = partsOf(OPERATOR_PARTS, only);
  return parts === undefined ? 2 : benchOperators(parts);
}

async function runWork(
  { only, growth, rows, seconds, functions, 'in-flight': inFlight }: Values,
  beside: ClusterRun['beside'],
): Promise<number> {
  if (growth) {
    const parts = partsOf(GROWTH_PARTS, only);
    const options = { beside, rows: RegExp(rows), deadlineMs: 1000 * Number(seconds) };
    return parts === undefined ? 2 : benchGrowth(parts, options);
  }
  const parts = partsOf(WORK_PARTS, only);
  const options = { beside, listsFunctions: functions, inFlight: Number(inFlight) };
  return parts === undefined ? 2 : benchWork(parts, options);
}

async function runSizes(
  { only, sizes, sides, dir: directory }: Values,
  beside: ClusterRun['beside'],
  runtimes: readonly Runtime[],
): Promise<number> {
  const parts = partsOf(SIZES_PARTS, only);
  const options = { sizes: sizes.split(','), sides: RegExp(sides), directory, beside };
  return parts === undefined ? 2 : benchSizes({ ...options, parts }, runtimes);
}

async function runChores(
  { only, gib, members, sides, seconds, settle, leases, dir: directory }: Values,
  beside: ClusterRun['beside'],
  runtimes: readonly Runtime[],
): Promise<number> {
  const parts = partsOf(CHORES_PARTS, only);
  if (parts === undefined) return 2;
  const options = {
    fillsEach: only !== undefined && parts.includes('fill'),
    gib: Number(gib),
    memberCounts: members === undefined ? [1, 3] : [Number(members)],
    sides: RegExp(sides),
    windowMs: 1000 * Number(seconds),
    settleMs: 1000 * Number(settle),
    leases: Number(leases),
  };
  return benchChores({ ...options, parts, directory, beside }, runtimes);
}

async function runNodes(
  { only, nodes, pods, interval, seconds, events, failover, faults, share }: Values,
  beside: ClusterRun['beside'],
  runtimes: readonly Runtime[],
): Promise<number> {
  const options = {
    nodes: Math.ceil(Number(nodes)),
    pods: Math.ceil(Number(pods)),
    renewSeconds: Number(interval),
    seconds: Number(seconds),
    events: Math.ceil(Number(events ?? 0)),
  };
  if (failover) {
    const own = { faults: Number(faults), share: share === undefined ? undefined : Number(share) };
    return benchNodesFailover({ ...options, ...own }, runtimes, beside);
  }
  if (share !== undefined) {
    console.error('--share needs --failover');
    return 2;
  }
  const parts = partsOf(NODES_PARTS, only);
  return parts === undefined ? 2 : benchNodes(parts, options, runtimes, beside);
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
