/**
 * `npm run bench -- overload`: acknowledged puts against the offered load. A few writers that never
 * pause find each side's capacity. Then many writers offer a multiple of it, with a put a second
 * each. Every load gets a new cluster, since it writes up to a gigabyte.
 */
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { sidesOf, type ClusterRun } from '../harness/builds';
import { printMachine, type Runtime } from '../harness/comparison';
import { startEtcd } from '../harness/etcd-cluster';
import type { EtcdPeer } from '../harness/etcd-peer';
import { startKeelsonAsEtcd } from '../harness/keelson-cluster';
import { measureOverload, type OverloadResult } from './measure';
import type { WriterOptions } from './writers';

/** The size of the values, and how many writers keep a cluster busy with them. */
export const OVERLOAD_PARTS = {
  '1kb': { valueBytes: 1_000, writers: 600 },
  '100kb': { valueBytes: 100_000, writers: 48 },
  '1mb': { valueBytes: 1_000_000, writers: 12 },
} as const;

const MULTIPLES = [2, 10];
const HEAD = [
  'values',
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
export async function benchOverload(
  parts: readonly (keyof typeof OVERLOAD_PARTS)[],
  { seconds, members, beside }: ClusterRun,
  runtimes: readonly Runtime[],
): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error('This benchmark needs etcd on PATH (Debian: etcd-server, Homebrew: etcd).');
    return 2;
  }
  const sides: readonly Side[] = [
    { name: `etcd ${version}`, start: () => startEtcd(version, members) },
    ...sidesOf(beside, runtimes).map(({ name, execPath, command }) => ({
      name,
      start: () => startKeelsonAsEtcd(execPath, members, command),
    })),
  ];
  printMachine(runtimes);
  console.log(`| ${HEAD.join(' | ')} |\n|${'---|'.repeat(HEAD.length)}`);
  for (const part of new Set(parts)) for (const side of sides) await benchSide(part, side, seconds);
  return 0;
}

async function benchSide(
  part: keyof typeof OVERLOAD_PARTS,
  side: Side,
  seconds: number,
): Promise<void> {
  const { valueBytes, writers } = OVERLOAD_PARTS[part];
  const measure = async (load: Omit<WriterOptions, 'valueBytes'>): Promise<OverloadResult> => {
    const peer = await side.start();
    return measureOverload(peer, { ...load, valueBytes }, seconds).finally(() => peer.close());
  };
  const capacity = await measure({ writers, intervalMs: 0 });
  const rows = new Map([[`${writers} without a pause`, capacity]]);
  for (const multiple of MULTIPLES) {
    const offered = Math.ceil(multiple * capacity.acknowledgedPerSecond);
    const result = await measure({ writers: offered, intervalMs: 1_000 });
    rows.set(`${whole(offered)}, ${multiple} x`, result);
  }
  const best = Math.max(...[...rows.values()].map((each) => each.acknowledgedPerSecond));
  for (const [offered, result] of rows) {
    console.log(`| ${[part, side.name, offered, ...cellsOf(result, best)].join(' | ')} |`);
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
