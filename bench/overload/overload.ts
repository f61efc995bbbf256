/**
 * `npm run bench -- overload`: acknowledged puts against the offered load. A few writers that never
 * pause find each side's capacity. Then many writers offer a multiple of it, with a put a second
 * each. Every load gets a new cluster, since it writes up to a gigabyte.
 */
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { sidesOf, type ClusterRun } from '../harness/builds';
import { printCells, printColumns, printMachine } from '../harness/comparison';
import { startEtcd } from '../harness/etcd-cluster';
import type { EtcdPeer } from '../harness/etcd-peer';
import { startKeelsonAsEtcd } from '../harness/keelson-cluster';
import { measureOverload, type OverloadResult, type Writers } from './measure';

/** So many writers keep a cluster busy. */
const WRITERS = 48;
const MULTIPLES = [2, 10];
const HEAD = [
  'store',
  'writers',
  'acknowledged',
  'of its best',
  'failed',
  'applied without acknowledgement',
  'elections',
  'memory of a member',
  'slowest renewal / health check / small put',
];

interface Side {
  readonly name: string;
  readonly start: () => Promise<EtcdPeer>;
}

/** Runs the comparison and prints it; returns the exit code. */
export async function benchOverload({ seconds, members, beside }: ClusterRun): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error('This benchmark needs etcd on PATH (Debian: etcd-server, Homebrew: etcd).');
    return 2;
  }
  const sides: readonly Side[] = [
    { name: `etcd ${version}`, start: () => startEtcd(members) },
    ...sidesOf(beside).map(({ name, command }) => ({
      name,
      start: () => startKeelsonAsEtcd(members, command),
    })),
  ];
  printMachine();
  printColumns(HEAD);
  for (const side of sides) await benchSide(side, seconds);
  return 0;
}

async function benchSide(side: Side, seconds: number): Promise<void> {
  const measure = async (writers: Writers): Promise<OverloadResult> => {
    const peer = await side.start();
    return measureOverload(peer, writers, seconds).finally(() => peer.close());
  };
  const capacity = await measure({ inFlight: WRITERS });
  const rows = new Map([[`${WRITERS} without a pause`, capacity]]);
  for (const multiple of MULTIPLES) {
    const offered = Math.ceil(multiple * capacity.acknowledgedPerSecond);
    const result = await measure({ inFlight: offered, intervalMs: 1_000 });
    rows.set(`${whole(offered)}, ${multiple} x`, result);
  }
  const best = Math.max(...[...rows.values()].map((each) => each.acknowledgedPerSecond));
  for (const [offered, result] of rows) {
    printCells([side.name, offered, ...cellsOf(result, best)]);
  }
}

function cellsOf(result: OverloadResult, best: number): readonly string[] {
  return [
    `${whole(result.acknowledgedPerSecond)}/s`,
    `${whole((100 * result.acknowledgedPerSecond) / best)} %`,
    `${whole(result.failedPerSecond)}/s`,
    whole(result.unacknowledged),
    whole(result.elections),
    `${whole(result.memoryBytes / 1e6)} MB`,
    result.slowestMs.map((ms) => (ms === Infinity ? 'failed' : `${whole(ms)} ms`)).join(' / '),
  ];
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}
