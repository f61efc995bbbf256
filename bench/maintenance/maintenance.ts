/**
 * `npm run bench -- maintenance`: a large store under steady overwrites and compactions, on
 * `keelson etcd` and then on etcd, with the same flags. Only etcd is defragmented.
 */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { etcdVersion } from '../../cluster-test/etcd/etcd-oracle';
import { planEtcdCluster, startMember } from '../../cluster-test/etcd/etcd-process';
import type { EtcdOptions, EtcdProcess } from '../../cluster-test/etcd/etcd-process';
import { KEELSON } from '../../cluster-test/process/process-cluster';
import { EtcdClient } from '../clients/etcd-client';
import { printComparison, printHead, type Runtime } from '../harness/comparison';
import { processUsage } from '../harness/process-usage';
import { fill, pairOf, VALUE_BYTES } from './data';
import { overwriteDuring, PUTS_PER_SECOND } from './steady-load';

/** The size of a run. */
export interface MaintenanceOptions {
  readonly gib: number;
  readonly members: number;
  /** Of steady load, on each side. */
  readonly minutes: number;
}

type Figure = readonly [title: string, value: number, unit: string];

const MIB = 1024 * 1024;
const COMPACTION_INTERVAL_MS = 30_000;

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
      `${PUTS_PER_SECOND} puts a second for ${options.minutes} minutes`,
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
    for await (const figure of measure(members, clients, { ...options, bytes, isEtcd })) {
      console.log(`  ${figure[0]}: ${figure[1].toFixed(1)}${figure[2]}`);
      figures.push(figure);
    }
    return figures;
  } finally {
    for (const client of clients) client.close();
    await Promise.all(members.map((member) => member.close()));
  }
}

async function* measure(
  members: readonly EtcdProcess[],
  clients: readonly EtcdClient[],
  { bytes, minutes, isEtcd }: { bytes: number; minutes: number; isEtcd: boolean },
): AsyncGenerator<Figure> {
  const [member, client] = [members[0] as EtcdProcess, clients[0] as EtcdClient];
  const fillMs = performance.now();
  const keys = await fill(client, bytes);
  yield ['fill', (performance.now() - fillMs) / 1000, ' s'];
  yield ['disk after the fill', await diskMib(member), ' MiB'];

  const term = await client.term();
  const compacting = compactFor(minutes * 60_000, members, client);
  const load = await overwriteDuring(clients, keys, compacting);
  const peaks = await compacting;
  yield ['disk, peak', peaks.disk, ' MiB'];
  yield ['anonymous memory, peak', peaks.memory, ' MiB'];
  yield ['put, p99', load.p99Ms, ' ms'];
  yield ['longest stall', load.stallMs, ' ms'];
  yield ['failed puts', load.failures, ''];
  yield ['elections', (await client.term()) - term, ''];

  if (isEtcd) {
    const during = await overwriteDuring(clients, keys, defragmentInTurn(clients));
    yield ['defragmentation: longest stall', during.stallMs, ' ms'];
    yield ['defragmentation: failed puts', during.failures, ''];
    yield ['defragmentation: disk afterwards', await diskMib(member), ' MiB'];
  }

  await member.process.kill();
  const restartMs = performance.now();
  member.process.start();
  await member.process.ready(() => client.put(...pairOf(0)));
  yield ['restart after SIGKILL, until a put', (performance.now() - restartMs) / 1000, ' s'];
}

/** Returns the peaks of any member in MiB, as sampled before each compaction. */
async function compactFor(
  durationMs: number,
  members: readonly EtcdProcess[],
  client: EtcdClient,
): Promise<{ disk: number; memory: number }> {
  const peaks = { disk: 0, memory: 0 };
  for (let ms = COMPACTION_INTERVAL_MS; ms <= durationMs; ms += COMPACTION_INTERVAL_MS) {
    await sleep(COMPACTION_INTERVAL_MS);
    const disk = Math.max(...(await Promise.all(members.map(diskMib))));
    const memory = members.map(({ process }) => processUsage(process.pid).anonymousBytes / MIB);
    peaks.disk = Math.max(peaks.disk, disk);
    peaks.memory = Math.max(peaks.memory, ...memory);
    console.log(`  disk after ${ms / 1000} s: ${disk} MiB`);
    await client.compact().catch((error: unknown) => console.log(`  ${String(error)}`));
  }
  return peaks;
}

async function defragmentInTurn(clients: readonly EtcdClient[]): Promise<void> {
  for (const client of clients) await client.defragment();
}

/** du fails if a file is removed while it counts, but still prints the sum. */
function diskMib({ dataDir }: EtcdProcess): Promise<number> {
  return new Promise((resolve) => {
    execFile('du', ['-sm', dataDir], (_, stdout) => resolve(parseInt(stdout, 10)));
  });
}
