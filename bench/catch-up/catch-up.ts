/**
 * `npm run bench -- catch-up`: how soon a member of `keelson etcd` and of etcd serves after it has
 * fallen behind. All sides get the same updates: half of the best rate of the first, keelson.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { planEtcdCluster, startMember } from '../../cluster-test/launch/etcd-process';
import { EtcdClient } from '../clients/etcd-client';
import type { Build } from '../harness/builds';
import { formatValue, printMachine } from '../harness/comparison';
import { putMany } from '../harness/keys';
import { keysOf, pairOf, VALUE_BYTES } from '../maintenance/data';
import { planMembers, type Member, type Subject } from './member';
import { CATCH_UP_PARTS, READY_MS_MAX, type Cluster } from './scenarios';
import { formatSeconds, printTable, subjectsBeside, type Figure } from './sides';
import { Updates } from './updates';

/** The size of a run. */
export interface CatchUpOptions {
  readonly parts: readonly (keyof typeof CATCH_UP_PARTS)[];
  readonly gib: number;
  /** How long the outage lasts. The best write rate is measured for half as long. */
  readonly seconds: number;
  readonly beside: readonly Build[];
}

interface Run extends CatchUpOptions {
  readonly backup: string;
  readonly keys: number;
  readonly flags: readonly string[];
  /** The offered rate, once the first side has set it. */
  putsPerSecond?: number;
}

const GIB = 2 ** 30;
/** After each part, so that the writes which it delayed or failed count for it. */
const SETTLE_MS = 8_000;
/** Enough to saturate either store. */
const IN_FLIGHT = 24;

/** Prints the figures as they come, and then a table. Returns the exit code. */
export async function benchCatchUp(options: CatchUpOptions): Promise<number> {
  const subjects = subjectsBeside(options.beside);
  if (subjects === undefined) return 2;
  const flags = [`--quota-backend-bytes=${Math.ceil(4 * Math.max(options.gib, 1)) * GIB}`];
  // Restoring one member's database is much cheaper than filling each cluster.
  const launch = { command: 'etcd', flags, isOnDisk: true };
  const source = await startMember(await planEtcdCluster(1), 0, launch);
  const client = new EtcdClient([source.url]);
  const columns = new Map<string, Map<string, string>>();
  try {
    const keys = keysOf(options.gib * GIB);
    await putMany(client, keys, pairOf).finally(() => client.close());
    await source.process.kill('SIGTERM');
    console.log(`3 x ${options.gib} GiB in values of ${VALUE_BYTES} bytes`);
    const run = { ...options, keys, flags, backup: join(source.dataDir, 'member/snap/db') };
    for (const subject of subjects) {
      console.log(subject.name);
      const column = new Map<string, string>();
      columns.set(subject.name, column);
      for await (const [title, value] of measure(subject, run)) {
        console.log(`  ${title}: ${value}`);
        column.set(title, value);
      }
    }
  } finally {
    await source.close();
  }
  printMachine();
  printTable(columns);
  return 0;
}

async function* measure(subject: Subject, run: Run): AsyncGenerator<Figure> {
  const all = await planMembers(subject);
  const members = all.slice(0, 3);
  const spare = all[3] as Member;
  let updates: Updates | undefined;
  try {
    await Promise.all(members.map((member) => member.restore(run.backup, members)));
    for (const member of members) member.launch(members, run.flags);
    await Promise.all(members.map((member) => member.ready(READY_MS_MAX)));
    updates = new Updates(run.keys);
    for (const { client } of members) updates.add(client);
    updates.startCompactions();
    // The first load warms the servers up.
    await updates.saturate({ inFlight: IN_FLIGHT, seconds: run.seconds / 4 });
    const best = await updates.saturate({ inFlight: IN_FLIGHT, seconds: run.seconds / 2 });
    yield ['best write rate', formatRate(best.putsPerSecond)];
    run.putsPerSecond ??= best.putsPerSecond / 2;
    yield ['offered write rate', formatRate(run.putsPerSecond)];
    // It ends with `stop`, and never rejects.
    void updates.run(run.putsPerSecond);
    const cluster = { members, spare, updates, flags: run.flags, downMs: run.seconds * 1000 };
    yield* measureParts(cluster, all, run.parts);
    const peaks = all.flatMap(({ peakAnonymousBytes: bytes }) => (bytes > 0 ? bytes / 1e6 : []));
    yield ['peak anonymous memory of each member', `${peaks.map(formatValue).join(' / ')} MB`];
  } finally {
    updates?.stop();
    await Promise.all(all.map((member) => member.close()));
  }
}

async function* measureParts(
  cluster: Cluster,
  all: readonly Member[],
  parts: CatchUpOptions['parts'],
): AsyncGenerator<Figure> {
  const installed = (): number => all.reduce((sum, each) => sum + each.snapshotsInstalled(), 0);
  const cpuSeconds = (): number => all.reduce((sum, each) => sum + each.cpuSeconds, 0);
  for (const part of new Set(parts)) {
    const before = installed();
    const cpuBefore = cpuSeconds();
    const ms = await CATCH_UP_PARTS[part](cluster);
    const cpuMs = 1000 * (cpuSeconds() - cpuBefore);
    await sleep(SETTLE_MS);
    const { putsPerSecond, failures, gapMs } = cluster.updates.take();
    const time = ms === Infinity ? `over ${formatSeconds(READY_MS_MAX)}` : formatSeconds(ms);
    yield [`${part}: time to serve`, time];
    yield [`${part}: CPU time of all members`, formatSeconds(cpuMs)];
    yield [`${part}: snapshots installed`, String(installed() - before)];
    yield [`${part}: write rate`, formatRate(putsPerSecond)];
    yield [`${part}: failed writes`, String(failures)];
    yield [`${part}: longest gap`, formatSeconds(gapMs)];
    if (ms === Infinity) return;
  }
}

function formatRate(putsPerSecond: number): string {
  return `${formatValue((putsPerSecond * VALUE_BYTES) / 1e6)} MB/s`;
}
