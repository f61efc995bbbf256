/**
 * `npm run bench -- maintenance`: a large store under steady overwrites and compactions, on
 * `keelson etcd` and then on etcd, with the same flags. Only etcd is defragmented.
 */
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import {
  planEtcdCluster,
  startMember,
  type EtcdOptions,
} from '../../cluster-test/launch/etcd-process';
import { KEELSON } from '../../cluster-test/launch/process-cluster';
import { EtcdClient } from '../clients/etcd-client';
import { printComparison, printHead, type Runtime } from '../harness/comparison';
import { VALUE_BYTES } from './data';
import { measure, type Figure } from './phases';

/** The size of a run. */
export interface MaintenanceOptions {
  readonly gib: number;
  readonly members: number;
  /** The duration of the steady load, on each side. */
  readonly minutes: number;
  readonly putsPerSecond: number;
}

const MIB = 1024 * 1024;

/** Prints the disk use as it goes, and then a table. Returns the exit code. */
export async function benchMaintenance(
  options: MaintenanceOptions,
  runtimes: readonly Runtime[],
): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error('This benchmark needs etcd on PATH (Debian: etcd-server)');
    return 2;
  }
  console.log(
    `${options.members} x ${options.gib} GiB in values of ${VALUE_BYTES} bytes; ` +
      `${options.putsPerSecond} puts a second for ${options.minutes} minutes`,
  );
  const ours: (readonly Figure[])[] = [];
  for (const { execPath } of runtimes) {
    ours.push(await runSide({ command: execPath, leadingArgs: [KEELSON, 'etcd'] }, options));
  }
  const theirs = await runSide({ command: 'etcd' }, options);
  printHead(`etcd ${version}`, runtimes);
  for (const [title, value, unit] of theirs) {
    const same = ours.flat().filter((figure) => figure[0] === title);
    const results = [{ value }, ...same.map((figure) => ({ value: figure[1] }))];
    printComparison({ title, unit, better: 'lower', results });
  }
  return 0;
}

async function runSide(launch: EtcdOptions, options: MaintenanceOptions): Promise<Figure[]> {
  const isEtcd = launch.command === 'etcd';
  const bytes = Math.round(options.gib * 1024 * MIB);
  const flags = [`--quota-backend-bytes=${Math.max(2 * bytes, 2048 * MIB)}`];
  const plan = await planEtcdCluster(options.members);
  const members = await Promise.all(
    plan.map((_, i) => startMember(plan, i, { ...launch, flags, isOnDisk: true })),
  );
  const clients = members.map(({ url }) => new EtcdClient([url], 1));
  try {
    const figures: Figure[] = [];
    console.log(isEtcd ? 'etcd' : 'keelson');
    const side = {
      members,
      clients,
      needsDefragmentation: isEtcd,
      putsPerSecond: options.putsPerSecond,
    };
    for await (const figure of measure(side, bytes, options.minutes * 60)) {
      console.log(`  ${figure[0]}: ${figure[1].toFixed(1)}${figure[2]}`);
      figures.push(figure);
    }
    return figures;
  } finally {
    for (const client of clients) client.close();
    await Promise.all(members.map((member) => member.close()));
  }
}
