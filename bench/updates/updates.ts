/** `npm run bench -- updates`: `keelson etcd` beside etcd, under the load of Kubernetes. */
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import type { EtcdOptions } from '../../cluster-test/launch/etcd-process';
import { asEtcd, sidesOf, type ClusterRun } from '../harness/builds';
import {
  formatRatio,
  formatValue,
  printCells,
  printColumns,
  printMachine,
} from '../harness/comparison';
import { LARGE_QUOTA, startEtcdMembers } from '../harness/etcd-cluster';
import { measureStoreLoad, type Cost } from './measure';
import {
  catchUps,
  IN_FLIGHT,
  pastLists,
  updates,
  type PrepareLoad,
  type StoreLoad,
} from './store-loads';

interface Part {
  readonly title: string;
  readonly prepare: PrepareLoad;
  readonly inFlight: number;
}

type Result = Cost & { readonly valueBytes: number | undefined };

/** The workloads. Each runs on a new cluster of each store, one after the other. */
export const UPDATES_PARTS = {
  single: { title: 'updates', prepare: updates(500), inFlight: 1 },
  small: { title: 'updates', prepare: updates(500), inFlight: IN_FLIGHT },
  medium: { title: 'updates', prepare: updates(8_000), inFlight: IN_FLIGHT },
  large: { title: 'updates', prepare: updates(100_000), inFlight: IN_FLIGHT },
  list: { title: 'a list one revision back, 200 versions a key', prepare: pastLists, inFlight: 1 },
  'watch-previous': {
    title: 'a watch that catches up on 10,000 events with previous values',
    prepare: catchUps(10_000, { prevKv: true }),
    inFlight: 1,
  },
} as const;

const BYTES = 'bytes per byte';

/** Prints the CPU times as they come and then a table, and returns the exit code. */
export async function benchUpdates(
  parts: readonly (keyof typeof UPDATES_PARTS)[],
  run: ClusterRun,
): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error('This benchmark needs etcd on PATH.');
    return 2;
  }
  printMachine();
  console.log(`Members: ${run.members}. Other programs' disk writes count too.\n`);
  const sides = sidesOf(run.beside);
  const ours = sides.flatMap(({ name }) => [name, BYTES, 'ratio', 'CPU ratio']);
  const rows: string[][] = [];
  for (const key of parts) {
    const part = UPDATES_PARTS[key];
    const peer = await runPart(part, { command: 'etcd' }, run);
    const size =
      peer.valueBytes && ` of ${formatValue(peer.valueBytes)} B, ${part.inFlight} in flight`;
    const title = `${part.title}${size ?? ''}`;
    console.error(title);
    printCpu('etcd', peer);
    const cells = [title, ...cellsOf(peer)];
    for (const { name, command } of sides) {
      const result = await runPart(part, asEtcd(command), run);
      printCpu(name, result);
      const ratios = [result.rate / peer.rate, peer.cpuMicros / result.cpuMicros];
      cells.push(...cellsOf(result), ...ratios.map(formatRatio));
    }
    rows.push(cells);
  }
  printColumns(['workload', `etcd ${version}`, BYTES, ...ours]);
  for (const cells of rows) printCells(cells);
  return 0;
}

async function runPart(
  { prepare, inFlight }: Part,
  launch: EtcdOptions,
  run: ClusterRun,
): Promise<Result> {
  const members = await startEtcdMembers(run.members, { ...launch, flags: [LARGE_QUOTA] });
  const pids = members.map(({ process }) => process.pid);
  let load: StoreLoad | undefined;
  try {
    load = await prepare(members.map(({ url }) => url));
    const cost = await measureStoreLoad(pids, load, { inFlight, seconds: run.seconds });
    return { ...cost, valueBytes: load.valueBytes };
  } finally {
    await load?.close();
    await Promise.all(members.map((member) => member.close()));
  }
}

function cellsOf({ rate, deviceBytes, valueBytes = NaN }: Result): readonly string[] {
  return [`${formatValue(rate)}/s`, formatRatio(deviceBytes / valueBytes)];
}

function printCpu(name: string, { cpuMicros, clientShare }: Result): void {
  const client = `${Math.round(clientShare * 100)} % of a CPU in the client`;
  console.error(`  ${name}: ${formatValue(cpuMicros)} µs a request in each member, ${client}`);
}
