/** The chores. Each yields its rows. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { KV } from '../../store/etcd/proto';
import type { Member } from '../catch-up/member';
import type { EtcdClient } from '../clients/etcd-client';
import { fill, pairOf, VALUE_BYTES } from '../maintenance/data';
import { fillLeases, renewAll } from './leases';
import { STEP_MS_MAX } from '../sizes/growing';
import { ALL_KEYS, keyOf } from '../sizes/model';
import type { Outcome, Row, Trial } from './trial';

type Rows = AsyncGenerator<Row>;

/** The parts always run in this order, in which each leaves enough data for the next. */
export const CHORES_PARTS = {
  fill: fillStore,
  scrub,
  overwrite,
  backup,
  compaction,
  defrag,
  expiry,
  member: newMember,
  'start-count': countAfterStart,
  delete: largeDelete,
  'start-delete': deleteAfterStart,
} as const;

const PAIRS_PER_TXN = 100;
const TXNS_IN_FLIGHT = 4;
/** keelson's first scrub begins between 10 and 12.5 s after its start. */
const SCRUB_DUE_MS = 10_000;
const SCRUB_JITTER_MS = 2_500;
const LEASE_TTL_SECONDS = 10;
const DEFRAGMENTED = /\bdefragmented\b/g;

async function* fillStore(trial: Trial): Rows {
  yield await trial.measure('bulk writes: the fill', async (leader) => {
    const startMs = performance.now();
    const keys = await fill(leader, trial.options.keys * VALUE_BYTES - 1);
    return { bytesPerSecond: rateOf(keys, performance.now() - startMs) };
  });
}

/** keelson's takes minutes for each GiB, so only its beginning is watched. */
async function* scrub(trial: Trial): Rows {
  const title = 'a scrub (etcd: HashKV)';
  if (trial.isEtcd) {
    yield await trial.measure(title, async () => {
      await Promise.all(trial.cluster.members.map(({ client }) => client.hashKv()));
      return undefined;
    });
    return;
  }
  await trial.restart();
  // It counts from a moment before the member is ready.
  await sleep(SCRUB_DUE_MS - SCRUB_JITTER_MS);
  const watchMs = 2 * SCRUB_JITTER_MS + trial.options.windowMs / 3;
  yield await trial.measure(title, () => sleep(watchMs, { durationMs: Infinity }), {
    settles: false,
  });
}

async function* overwrite(trial: Trial): Rows {
  yield await trial.measure('bulk writes: overwriting a quarter', (leader) =>
    overwriteQuarter(leader, trial.liveKeys),
  );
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
  const leaseIds = await fillLeases(client, trial.options.leases, LEASE_TTL_SECONDS);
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

function countAfterStart(trial: Trial): Rows {
  return afterStart(trial, 'a count', (leader) =>
    done(leader.ask(KV.range, { ...ALL_KEYS, countOnly: true })),
  );
}

async function* largeDelete(trial: Trial): Rows {
  yield await trial.measure('deleting a quarter', (leader) => deleteShare(trial, leader, 1 / 4));
}

function deleteAfterStart(trial: Trial): Rows {
  return afterStart(trial, 'deleting half', (leader) => deleteShare(trial, leader, 1 / 2));
}

/** The chore comes once all members are ready, and bulk writes take the rest of the window. */
async function* afterStart(
  trial: Trial,
  title: string,
  chore: (leader: EtcdClient) => Promise<undefined>,
): Rows {
  const { windowMs } = trial.options;
  await trial.restart();
  const readyMs = performance.now();
  yield await trial.measure(`after a start: ${title}`, chore, { settles: false });
  // A slow chore still leaves the writes some time.
  const endMs = Math.max(readyMs + windowMs, performance.now() + windowMs / 4);
  yield await trial.measure(`after a start and ${title}: bulk writes`, async (leader) => {
    const outcome = await overwriteQuarter(leader, trial.liveKeys, endMs);
    await sleepUntil(endMs);
    return outcome;
  });
}

/** Overwrites every fourth key at the best rate, but sends nothing after `endMs`. */
async function overwriteQuarter(
  client: EtcdClient,
  keys: number,
  endMs = Infinity,
): Promise<Outcome> {
  const startMs = performance.now();
  const total = Math.floor(keys / 4);
  let sent = 0;
  const write = async (): Promise<void> => {
    while (sent < total && performance.now() < endMs) {
      const length = Math.min(PAIRS_PER_TXN, total - sent);
      const pairs = Array.from({ length }, () => pairOf(4 * sent++));
      await waitFor('the store accepts a transaction', () => client.putAll(pairs));
    }
  };
  await Promise.all(Array.from({ length: TXNS_IN_FLIGHT }, write));
  const durationMs = performance.now() - startMs;
  return { durationMs, bytesPerSecond: rateOf(sent, durationMs) };
}

/** Deletes the last live keys in one request. The share is of the filled store. */
function deleteShare(trial: Trial, client: EtcdClient, share: number): Promise<undefined> {
  const end = trial.liveKeys;
  trial.liveKeys -= Math.floor(trial.options.keys * share);
  return done(client.deleteRange(keyOf(trial.liveKeys), keyOf(end)));
}

function rateOf(keys: number, ms: number): number {
  return (keys * VALUE_BYTES * 1000) / ms;
}

function sleepUntil(ms: number): Promise<void> {
  return sleep(Math.max(0, ms - performance.now()));
}

async function done(work: Promise<unknown>): Promise<undefined> {
  await work;
  return undefined;
}
