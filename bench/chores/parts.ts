/** The chores. Each yields its rows. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import type { Member } from '../catch-up/member';
import { putMany } from '../harness/keys';
import { keyOf, pairOf, VALUE_BYTES } from '../maintenance/data';
import { fillLeases, renewAll } from './leases';
import { STEP_MS_MAX } from '../sizes/growing';
import type { Row, Trial } from './trial';

type Rows = AsyncGenerator<Row>;

/** The parts always run in this order, in which each leaves enough data for the next. */
export const CHORES_PARTS = {
  overwrite,
  backup,
  compaction,
  defrag,
  expiry,
  member: newMember,
  delete: largeDelete,
} as const;

const LEASE_TTL_SECONDS = 10;
const LEASES_PER_GIB = 40;
const DEFRAGMENTED = /\bdefragmented\b/g;

/** Fills an empty store, which comes before all parts. */
export async function* fillStore(trial: Trial): Rows {
  yield await trial.measure('bulk writes: the fill', async (leader) => ({
    bytesPerSecond: VALUE_BYTES * (await putMany(leader, trial.keys, pairOf)),
  }));
}

/** Overwrites every fourth key at the best rate. */
async function* overwrite(trial: Trial): Rows {
  const count = Math.floor(trial.keys / 4);
  yield await trial.measure('bulk writes: overwriting a quarter', async (leader) => ({
    bytesPerSecond: VALUE_BYTES * (await putMany(leader, count, (at) => pairOf(4 * at))),
  }));
}

async function* backup(trial: Trial): Rows {
  yield await trial.measure('a backup', (leader) => done(leader.snapshot()));
}

async function* compaction(trial: Trial): Rows {
  yield await trial.measure('a physical compaction', (leader) =>
    done(leader.compact({ physical: true })),
  );
}

/** One member after the other, as etcdctl does it. keelson answers before it rewrites its files. */
async function* defrag(trial: Trial): Rows {
  const { members } = trial.cluster;
  const logged = (): number[] => members.map((member) => member.countInLog(DEFRAGMENTED));
  const before = logged();
  yield await trial.measure('a defrag', async () => {
    for (const { client } of members) await client.defragment();
    return { isPending: () => !trial.isEtcd && logged().some((now, at) => now === before[at]) };
  });
}

/** The duration is from the common deadline until the last lease has ended. */
async function* expiry(trial: Trial): Rows {
  const client = await trial.leader();
  const leaseIds = await fillLeases(
    client,
    Math.ceil(LEASES_PER_GIB * trial.options.gib),
    LEASE_TTL_SECONDS,
  );
  const dueMs = performance.now() + LEASE_TTL_SECONDS * 1000;
  await renewAll(client, leaseIds);
  await sleepUntil(dueMs - 1000);
  yield await trial.measure('a mass expiry', async (leader) => {
    const expectNone = async (): Promise<void> => {
      await sleep(200);
      if ((await leader.leaseIds()).length > 0) throw new Error('Some are left');
    };
    await waitFor('the leases end', expectNone, STEP_MS_MAX);
    return { durationMs: performance.now() - dueMs };
  });
}

/** The probe asks only the old members. The new one is removed afterwards. */
async function* newMember(trial: Trial): Rows {
  const { cluster } = trial;
  const row = await trial.measure('a new member', async () => ({
    durationMs: await cluster.add(),
  }));
  yield row;
  if (row.error !== undefined) throw new Error(row.error);
  const member = cluster.members.at(-1) as Member;
  await cluster.remove(member, await member.client.memberId());
}

/** Deletes the last keys in one request. */
async function* largeDelete(trial: Trial): Rows {
  const first = keyOf(trial.keys - Math.floor(trial.keys / 4));
  yield await trial.measure('deleting a quarter', (leader) =>
    done(leader.deleteRange(first, keyOf(trial.keys))),
  );
}

function sleepUntil(ms: number): Promise<void> {
  return sleep(Math.max(0, ms - performance.now()));
}

async function done(work: Promise<unknown>): Promise<undefined> {
  await work;
  return undefined;
}
