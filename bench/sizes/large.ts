/**
 * `npm run bench -- large`: one full member grows to three, and takes Kubernetes' updates through
 * a kill, a replacement, a compaction and a large delete. Then each member's keys are checked.
 */
import { join, resolve } from 'node:path';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { Workspace } from '../../cluster-test/launch/workspace';
import { KV } from '../../store/etcd/proto';
import { formatSeconds, subjectsBeside } from '../catch-up/sides';
import type { Member } from '../catch-up/member';
import {
  formatValue,
  printCells,
  printColumns,
  printMachine,
  type Runtime,
} from '../harness/comparison';
import { GrowingCluster, STEP_MS_MAX } from './growing';
import { GuardedUpdates } from './guarded-updates';
import { checkKeys, fill, keyOf, keysOf } from './model';

/** The share of the keys that the large delete removes. */
const DELETED_SHARE = 1 / 8;

/** The size of a run. */
export interface LargeOptions {
  readonly gib: number;
  readonly putsPerSecond: number;
  /** May hold the filled store `large`, which the run changes. */
  readonly directory: string | undefined;
}

/** Prints each step as it ends. Returns the exit code. */
export async function benchLarge(
  { gib, putsPerSecond, directory }: LargeOptions,
  runtimes: readonly Runtime[],
): Promise<number> {
  const [subject] = subjectsBeside(runtimes, []) ?? [];
  if (subject === undefined) return 2;
  const workspace = new Workspace('large');
  const dataDir = join(resolve(directory ?? workspace.directory), 'large');
  const cluster = await GrowingCluster.found(subject, dataDir);
  try {
    const keys = keysOf(gib * 2 ** 30);
    await fill(cluster.first.client, keys);
    await run(cluster, keys, putsPerSecond);
  } finally {
    await cluster.close();
    await workspace.close();
  }
  printMachine(runtimes);
  return 0;
}

async function run(cluster: GrowingCluster, keys: number, putsPerSecond: number): Promise<void> {
  const kept = Math.floor(keys * DELETED_SHARE);
  const { client } = cluster.first;
  const updates = new GuardedUpdates(client, kept, keys);
  const step = async (title: string, work: () => Promise<unknown>): Promise<void> => {
    const startMs = performance.now();
    await work();
    const { count, failures, gapMs } = updates.take();
    const time = formatSeconds(performance.now() - startMs);
    printCells([title, time, formatValue(count), failures, formatSeconds(gapMs)]);
  };
  printColumns(['step', 'time', 'updates', 'failed tries', 'longest gap']);
  updates.start(putsPerSecond);
  await step('a second member', () => cluster.add());
  await step('a third member', () => cluster.add());
  await step('the leader is killed and returns', () => restartLeader(cluster));
  await step('a member is replaced', async () => {
    const old = cluster.members[1] as Member;
    const memberId = await old.client.memberId();
    await old.stop('SIGKILL');
    await cluster.remove(old, memberId);
    await cluster.add();
  });
  await step('a large delete', () => client.deleteRange(keyOf(0), keyOf(kept)));
  await step('a compaction', () =>
    waitFor('it ends', () => client.compact({ physical: true }), STEP_MS_MAX),
  );
  await updates.stop();
  for (const { plan, client: own } of cluster.members) {
    await step(`every key of ${plan.name} is right`, async () => {
      // A linearizable read, so that the member has applied everything.
      await waitFor('it is up to date', () => own.ask(KV.range, { key: keyOf(0) }), STEP_MS_MAX);
      await checkKeys(own, kept, updates.counts);
    });
  }
  const peaks = cluster.all.map(({ peakAnonymousBytes: bytes }) => formatValue(bytes / 2 ** 20));
  console.log();
  printColumns(['peak anonymous memory of each member']);
  printCells([`${peaks.join(' / ')} MiB`]);
}

async function restartLeader({ members }: GrowingCluster): Promise<void> {
  const leads = await Promise.all(members.map(({ client }) => client.isLeader()));
  const leader = members[Math.max(0, leads.indexOf(true))] as Member;
  await leader.stop('SIGKILL');
  leader.restart();
  await leader.ready(STEP_MS_MAX);
}
