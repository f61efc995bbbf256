/** `npm run bench -- etcd`: replicas beside as many etcd members. */
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { prefixRangeEnd } from '../../base/encoding/bytes';
import { sidesOf, type ClusterRun } from '../harness/builds';
import { alternate, compareRates, printComparison, printHead } from '../harness/comparison';
import { startEtcd } from '../harness/etcd-cluster';
import { startKeelsonAsEtcd } from '../harness/keelson-cluster';
import { sampleLoad, type EtcdPeer } from '../harness/etcd-peer';
import { groupKey, groupPrefix, putMany, VALUE } from '../harness/keys';
import { sumUsage } from '../harness/process-usage';
import { runLoad, type Request } from '../harness/workload';
import { grpcDriver, nativeDriver, READ_KEY, readAtLeast, type Driver } from './drivers';
import { openFanOut } from './fan-out';
import { benchUnderKubernetes } from './under-kubernetes';

interface Context {
  /** etcd, then each build of keelson. */
  readonly peers: readonly EtcdPeer[];
  readonly seconds: number;
}

/** A way to call keelson. Its label starts the titles of its rows. */
interface Protocol {
  readonly label: string;
  readonly driverOf: (peer: EtcdPeer) => Driver;
}

const GRPC: Protocol = { label: '', driverOf: grpcDriver };
const NATIVE: Protocol = { label: 'native ', driverOf: nativeDriver };

/** The parts, in the order in which they run by default. Later ones find the earlier ones' keys. */
export const ETCD_PARTS = {
  list: benchList,
  requests: (context: Context) => benchRequests(context, [GRPC, NATIVE]),
  watch: benchWatch,
  'kube-apiserver': benchKubeApiserver,
} as const;

const REQUEST_ROWS = [
  ['put', 1],
  ['get', 1],
  ['put', 100],
  ['get', 100],
  ['put', 1_000],
  ['get', 1_000],
] as const;
const RANGE = { keys: 10_000, value: new Uint8Array(1024).fill(0x61) };
/** V8 needs tens of thousands of requests to optimize the code. */
const WARM_UP = { inFlight: 100, requests: 40_000 };
/** With many in flight, what runs once per batch stays cold. */
const WARM_UP_SINGLES = { inFlight: 1, requests: 4_000 };
const WARM_UP_RANGES = { inFlight: 1, requests: 15 };
/** Two reads on each of the three members, for a store that then keeps the response. */
const FILL_CACHES = { inFlight: 1, requests: 6 };
/** One round's rate depends on how its puts happen to be batched. */
const FAN_OUT_ROUNDS = 8;

/** Runs the comparison and prints it; returns the exit code. */
export async function benchEtcd(
  parts: readonly (keyof typeof ETCD_PARTS)[],
  { seconds, members, beside }: ClusterRun,
): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error('This benchmark needs etcd on PATH (Debian: etcd-server, Homebrew: etcd).');
    return 2;
  }
  const peers: EtcdPeer[] = [];
  try {
    peers.push(await startEtcd(members));
    const sides = sidesOf(beside);
    for (const { command } of sides) peers.push(await startKeelsonAsEtcd(members, command));
    printHead(`etcd ${version}`, sides);
    for (const name of new Set(parts)) await ETCD_PARTS[name]({ peers, seconds });
  } finally {
    for (const peer of peers) await peer.close();
  }
  return 0;
}

/** etcd is measured once for each workload, and stands beside both of keelson's protocols. */
async function benchRequests(context: Context, protocols: readonly Protocol[]): Promise<void> {
  const [etcd, ...ours] = context.peers;
  if (etcd === undefined) return;
  for (const peer of context.peers) await peer.client.put(READ_KEY, VALUE);
  const drivers = [grpcDriver(etcd), ...protocols.flatMap(({ driverOf }) => ours.map(driverOf))];
  try {
    for (const driver of drivers) {
      for (const load of [WARM_UP, WARM_UP_SINGLES]) {
        await runLoad(driver.put, load);
        await runLoad(driver.get, load);
      }
    }
    for (const [verb, inFlight] of REQUEST_ROWS) {
      const load = { inFlight, seconds: context.seconds };
      const samples = [
        ...(await alternate(drivers, (each) => sampleLoad(each.peer, each[verb], load))),
      ];
      const etcdSamples = samples.splice(0, 1);
      const name = verb === 'get' ? 'linearizable get' : verb;
      for (const { label } of protocols) {
        const title = `${label}${name}, ${inFlight.toLocaleString('en-US')} in flight`;
        printComparison(compareRates(title, [...etcdSamples, ...samples.splice(0, ours.length)]));
      }
    }
  } finally {
    for (const driver of drivers) driver.close();
  }
  printPeakMemory(context.peers);
}

function printPeakMemory(peers: readonly EtcdPeer[]): void {
  const results = peers.map((peer) => ({ value: sumUsage(peer.pids()).residentPeakBytes / 1e6 }));
  const title = 'peak resident memory of all members so far';
  printComparison({ title, unit: ' MB', better: 'lower', results });
}

async function benchList(context: Context): Promise<void> {
  const key = groupPrefix('range');
  const range = { key, rangeEnd: prefixRangeEnd(key) };
  const bytesMin = RANGE.keys * RANGE.value.length;
  // Another limit each time keeps a store from reusing a response. Every limit is above the count.
  let limit = RANGE.keys;
  const varied =
    (peer: EtcdPeer): Request =>
    () =>
      readAtLeast(peer, { ...range, limit: ++limit }, bytesMin);
  for (const peer of context.peers) {
    await putMany(peer.client, RANGE.keys, (at) => [groupKey('range', at), RANGE.value]);
    await runLoad(varied(peer), WARM_UP_RANGES);
  }
  const title = 'range of 10,000 keys of 1 KB';
  const load = { inFlight: 1, seconds: context.seconds };
  const read = await alternate(context.peers, (peer) => sampleLoad(peer, varied(peer), load));
  printComparison(compareRates(`${title}, varied`, read));
  const samples = await alternate(context.peers, async (peer) => {
    const repeated = (): Promise<void> => readAtLeast(peer, range, bytesMin);
    await runLoad(repeated, FILL_CACHES);
    return sampleLoad(peer, repeated, load);
  });
  printComparison(compareRates(`${title}, repeated`, samples));
}

async function benchWatch({ peers }: Context): Promise<void> {
  const fanOuts = [];
  for (const peer of peers) fanOuts.push(await openFanOut(peer));
  const samples = await alternate(fanOuts, (deliver) => deliver(), FAN_OUT_ROUNDS);
  printComparison(compareRates('events to 1,000 watches of one prefix', samples));
}

function benchKubeApiserver({ peers, seconds }: Context): Promise<void> {
  return benchUnderKubernetes(peers, seconds);
}
