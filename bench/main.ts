/** `npm run bench -- NAME`: benchmarks that a stranger can run again. Nothing here asserts. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { systemCode } from '../base/node';
import { PROFILES } from '../runtime/replica/start-replica';
import { API_PARTS, benchApi } from './api/api';
import { benchEtcd, ETCD_PARTS } from './etcd/etcd';
import { benchFailover, FAILOVER_PARTS } from './failover/failover';
import { runtimeOf } from './harness/comparison';
import { benchKubernetes, KUBERNETES_PARTS } from './kubernetes/kubernetes';
import { benchOperators, OPERATOR_PARTS } from './operators/operators';
import { benchRaft, RAFT_PARTS } from './raft/raft';
import { benchStore, STORE_PARTS } from './store/store';
import { benchTestKit } from './test-kit/test-kit';
import { benchWorkloads, WORKLOAD_PARTS } from './workloads/workloads';

const USAGE = `Usage: npm run bench -- store [--only PART,...] [--json] [--seconds N]
                              [--keys N] [--versions N]
       npm run bench -- etcd [--only PART,...] [--seconds N] [--node PATH]...
       npm run bench -- raft [--only PART,...] [--tries N] [--minutes N] [--profile NAME]
                             [--spinners N] [--kills N] [--interval N]
       npm run bench -- api [--only PART,...] [--seconds N]
       npm run bench -- kubernetes [--only PART,...] [--seconds N] [--node PATH]...
       npm run bench -- failover [--only PART,...] [--tries N]
       npm run bench -- operators [--only PART,...]
       npm run bench -- testing [--node PATH]...
       npm run bench -- workloads [--only PART,...]

  store   the store on three replicas, next to three etcd members where etcd is installed
          (Debian: etcd-server); parts: ${Object.keys(STORE_PARTS).join(', ')}
  etcd    three replicas beside three etcd members (from PATH), both over etcd's gRPC API;
          parts: ${Object.keys(ETCD_PARTS).join(', ')}
  raft    failover and recovery times; parts: ${Object.keys(RAFT_PARTS).join(', ')}
  api     the API server over three replicas; parts: ${Object.keys(API_PARTS).join(', ')}
  kubernetes  keelson up beside kube-apiserver on three etcd members, driven by h2load
          (all from PATH); parts: ${Object.keys(KUBERNETES_PARTS).join(', ')}
  failover  what API clients of the same two see when the store's leader fails;
          parts: ${Object.keys(FAILOVER_PARTS).join(', ')}
  operators  the envtest stand-ins beside kube-apiserver on one etcd without fsync
          (both from PATH); parts: ${Object.keys(OPERATOR_PARTS).join(', ')}
  testing  startKeelson() beside the same: start, creates, reset, fork and memory
  workloads  the simulated controllers, also beside kube-controller-manager and kube-scheduler
          (both from PATH); parts: ${Object.keys(WORKLOAD_PARTS).join(', ')}

  --only PART   these parts (default: all)
  --json        print JSON (store only)
  --node PATH   run keelson's servers on this Node.js; repeat it to compare several
  --seconds N   how long each load is measured (default 5)
  --keys N      how many keys the large state has (default 500000)
  --versions N  how many old versions are compacted (default 1000000)
  --tries N     how often a failover, a partition or a transfer is tried (default 20)
  --profile NAME  measure failover and partitions for one profile: up, default or fast
  --minutes N   how long elections are counted under full load (default 10)
  --spinners N  spinning processes in the part busy (default 18 per CPU; may be 0)
  --kills N     leader kills per cluster in that part (default 6)
  --interval N  seconds between them (default 20)`;

const BENCHMARKS = [
  'store',
  'etcd',
  'raft',
  'api',
  'kubernetes',
  'failover',
  'operators',
  'testing',
  'workloads',
];
const NUMBERS = ['seconds', 'keys', 'versions', 'tries', 'minutes', 'kills', 'interval'] as const;

const FLAGS = {
  json: { type: 'boolean', default: false },
  only: { type: 'string' },
  node: { type: 'string', multiple: true },
  seconds: { type: 'string', default: '5' },
  keys: { type: 'string', default: '500000' },
  versions: { type: 'string', default: '1000000' },
  tries: { type: 'string', default: '20' },
  minutes: { type: 'string', default: '10' },
  spinners: { type: 'string', default: String(18 * availableParallelism()) },
  kills: { type: 'string', default: '6' },
  interval: { type: 'string', default: '20' },
  profile: { type: 'string' },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

async function main(): Promise<number> {
  const { positionals, values } = parseArgs({ allowPositionals: true, options: FLAGS });
  const name = positionals[0] ?? '';
  if (values.help || positionals.length !== 1 || !BENCHMARKS.includes(name)) {
    console.log(USAGE);
    return values.help ? 0 : 2;
  }
  for (const flag of NUMBERS) {
    if (Number(values[flag]) > 0) continue;
    console.error(`Invalid --${flag} ${values[flag]}: a number above 0 is needed`);
    return 2;
  }
  const runtimes = (values.node ?? [process.execPath]).map(runtimeOf);
  if (name === 'testing') return benchTestKit(runtimes);
  const { only, json } = values;
  const number = (flag: (typeof NUMBERS)[number]): number => Number(values[flag]);
  const seconds = number('seconds');
  if (name === 'store') {
    const parts = partsOf(STORE_PARTS, only);
    if (parts === undefined) return 2;
    const amounts = { seconds, keys: number('keys'), versions: number('versions') };
    await benchStore(parts, amounts, { json });
  } else if (name === 'etcd') {
    const parts = partsOf(ETCD_PARTS, only);
    return parts === undefined ? 2 : benchEtcd(parts, seconds, runtimes);
  } else if (name === 'kubernetes') {
    const parts = partsOf(KUBERNETES_PARTS, only);
    return parts === undefined ? 2 : benchKubernetes(parts, seconds, runtimes);
  } else if (name === 'failover') {
    const parts = partsOf(FAILOVER_PARTS, only);
    return parts === undefined ? 2 : benchFailover(parts, number('tries'));
  } else if (name === 'operators') {
    const parts = partsOf(OPERATOR_PARTS, only);
    return parts === undefined ? 2 : benchOperators(parts);
  } else if (name === 'workloads') {
    const parts = partsOf(WORKLOAD_PARTS, only);
    return parts === undefined ? 2 : benchWorkloads(parts);
  } else if (name === 'api') {
    const parts = partsOf(API_PARTS, only);
    if (parts === undefined) return 2;
    await benchApi(parts, { seconds });
  } else {
    const parts = partsOf(RAFT_PARTS, only);
    if (parts === undefined) return 2;
    const { profile } = values;
    if (profile !== undefined && !isProfile(profile)) {
      const known = Object.keys(PROFILES).join(', ');
      console.error(`Invalid --profile ${profile}: the profiles are ${known}`);
      return 2;
    }
    if (!/^\d+$/.test(values.spinners)) {
      console.error(`Invalid --spinners ${values.spinners}: a whole number is needed`);
      return 2;
    }
    await benchRaft(parts, {
      tries: number('tries'),
      minutes: number('minutes'),
      spinners: Number(values.spinners),
      kills: number('kills'),
      killIntervalMs: number('interval') * 1_000,
      profile,
    });
  }
  return 0;
}

function isProfile(name: string): name is keyof typeof PROFILES {
  return Object.hasOwn(PROFILES, name);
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
