/**
 * Goal: a store at the default quota of 2 GiB can be emptied in every way, with each replica under
 * 768 MiB, without an election and without a failed read (S9, S27).
 * Method: `keelson up` with three replicas and incompressible values. A client reads from each
 * replica all along. Times and memory peaks are printed.
 */
import { spawn } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { hasCode } from '../../base/error';
import { connectStore, NO_ID, type StoreClient } from '../../runtime/store-entry';
import { eventually, KEELSON, keelson, ProcessCluster } from './process-cluster';
import { ResidentMemory } from './resident-memory';

const CAP_MIB = 768;
const VALUE_BYTES = 100_000;
const LONG_MS = 20 * 60_000;
const skip = process.platform !== 'linux' && 'needs /proc';
const NOISE = randomBytes(2 * 1024 * 1024);

t.setTimeout(6 * LONG_MS);

async function setUp(t: Test, args: readonly string[] = [], dataDir?: string) {
  const cluster = await ProcessCluster.start(args, { node: [process.execPath], dataDir });
  const store = connectStore({ dataDir: cluster.dataDir });
  const memory = new ResidentMemory(() => cluster.replicas().map(({ pid }) => pid));
  t.teardown(async () => {
    memory.stop();
    store.close();
    await cluster.destroy();
  });
  /** Runs a step, and checks the replicas' memory during it. */
  const capped = async <T>(name: string, step: () => Promise<T>): Promise<T> => {
    const startMs = performance.now();
    const result = await step();
    const { anonymous, resident } = memory.take();
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const figures = `${name}: ${seconds} s, ${anonymous} MiB (${resident} resident)`;
    t.ok(anonymous < CAP_MIB, figures);
    return result;
  };
  /** Runs steps while a client reads, and checks that they cause no election. */
  const undisturbed = async (steps: () => Promise<void>): Promise<void> => {
    const terms = async () => (await cluster.wholeStatus()).map(({ term }) => term);
    const before = await terms();
    const reads = { count: 0, slowestMs: 0, failures: [] as string[], isOver: false };
    const reader = connectStore({ dataDir: cluster.dataDir });
    const reading = (async () => {
      for (; !reads.isOver; reads.count++) {
        const startMs = performance.now();
        const read = reads.count % 2 ? reader.get('/big/00007') : reader.list({ prefix: '' }, ONE);
        await read.catch((error: unknown) => reads.failures.push(String(error)));
        reads.slowestMs = Math.max(reads.slowestMs, Math.round(performance.now() - startMs));
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    })();
    await steps().finally(() => (reads.isOver = true));
    await reading;
    reader.close();
    t.strictSame(reads.failures, [], `${reads.count} reads, the slowest ${reads.slowestMs} ms`);
    t.strictSame(await terms(), before, 'no election');
  };
  const until = (what: string, condition: () => Promise<boolean>) =>
    eventually(what, () => condition().then((is) => is || undefined), LONG_MS);
  const writable = () => until('a put succeeds', () => store.put('/ok', '1').then(Boolean, isNot));
  const reclaimed = () =>
    until('the space is back', async () => {
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      return (await cluster.status()).every(({ databaseBytes }) => databaseBytes < 400 << 20);
    });
  return { cluster, store, capped, undisturbed, until, writable, reclaimed };
}

const ONE = { limit: 1 };

/** For a write that failed: only a full store is expected. */
function isNot(error: unknown): false {
  if (hasCode(error, 'STORE_NO_SPACE')) return false;
  throw error;
}

function noise(bytes: number): Buffer {
  const start = randomInt(NOISE.length - bytes);
  return NOISE.subarray(start, start + bytes);
}

/** Writes ascending keys, until there are `keysMax` or the store is full. */
async function fill(store: StoreClient, prefix: string, keysMax = Infinity, leaseId = NO_ID) {
  for (let keys = 0; keys < keysMax; keys += 10) {
    const success = Array.from({ length: 10 }, (_, i) => {
      const key = prefix + String(keys + i).padStart(5, '0');
      return { kind: 'put', key, value: noise(VALUE_BYTES), leaseId } as const;
    });
    if (!(await store.txn({ success }).then(Boolean, isNot))) return keys;
  }
  return keysMax;
}

t.test('a full store is copied, restored, and emptied by a prefix delete', { skip }, async (t) => {
  const { cluster, store, capped, undisturbed, until, writable, reclaimed } = await setUp(t);
  const keys = await capped('fill', () => fill(store, '/big/'));
  t.ok(keys * VALUE_BYTES > 0.95 * 2 ** 31, `${keys} keys`);
  const admin = async (...args: string[]) => {
    const { exitCode, stderr } = await keelson([...args, '--data-dir', cluster.dataDir], LONG_MS);
    t.equal(exitCode, 0, `${args[0]} ${args[1]} ${exitCode === 0 ? '' : stderr}`);
  };
  await capped('catch-up', async () => {
    await admin('member', 'add', 'replica-4');
    await until('the learner has the state', async () => {
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      return (await cluster.status()).filter(({ revision }) => revision > 1).length === 4;
    });
  });
  await admin('member', 'remove', 'replica-4');
  const [file, restored] = [join(cluster.dataDir, 'backup'), join(cluster.dataDir, 'restored')];
  await capped('backup', () => admin('snapshot', 'save', file));
  await undisturbed(async () => {
    const { deleted } = await capped('delete', () => store.delete({ prefix: '/big/' }));
    t.equal(deleted, keys);
    await capped('until writes resume', writable);
    await capped('until the space is back', reclaimed);
  });
  await cluster.stop();
  await restore(t, file, restored);
  await t.test('the restored store is emptied through leader kills', { skip }, async (t) => {
    const next = await setUp(t, ['--quota-bytes', '1900MiB'], restored);
    const { count } = await next.capped('first count', () => next.store.count({ prefix: '/big/' }));
    t.equal(count, keys);
    await next.until('it is full', async () => (await next.store.status()).alarms.length > 0);
    await next.capped('delete, two kills, and until writes resume', async () => {
      await next.store.delete({ prefix: '/big/' });
      for (let kills = 0; kills < 2; kills++) {
        await next.cluster.wholeStatus();
        process.kill((await next.cluster.leader()).pid, 'SIGKILL');
      }
      await next.writable();
    });
    await next.capped('until the space is back', next.reclaimed);
    t.equal((await next.store.count({ prefix: '/big/' })).count, 0);
  });
});

async function restore(t: Test, file: string, dataDir: string): Promise<void> {
  const args = [KEELSON, 'snapshot', 'restore', file, '--data-dir', dataDir];
  const child = spawn(process.execPath, args, { stdio: 'ignore' });
  const memory = new ResidentMemory(() => [child.pid!]);
  t.strictSame(await once(child, 'exit'), [0, null]);
  memory.stop();
  const { anonymous, resident } = memory.take();
  t.ok(anonymous < CAP_MIB, `restore: ${anonymous} MiB (${resident} resident)`);
  rmSync(file);
}

t.test('large transactions, revocations and compactions raise no alarm', { skip }, async (t) => {
  const { store, capped, undisturbed, reclaimed } = await setUp(t);
  const { leaseId } = await store.grantLease(3_600);
  const large = Array.from({ length: 128 }, (_, i) => `/large/${i}`);
  await capped('fill', async () => {
    await fill(store, '/big/', 15_000, leaseId);
    for (const key of large) await store.put(key, noise(1_500_000));
  });
  const { revision: full } = await store.put('/small', '1');
  const overwrite = large.map((key) => ({ kind: 'put', key, value: '' }) as const);
  const tooLarge = { code: 'STORE_TOO_LARGE', outcome: 'none', message: /Split it/ };
  await undisturbed(async () => {
    await capped('rejections', async () => {
      await t.rejects(store.txn({ success: overwrite }), tooLarge);
      await t.rejects(store.delete({ prefix: '/big/' }, { withPrevious: true }), tooLarge);
    });
    await capped('transactions', async () => {
      await store.txn({ success: overwrite.slice(0, 40) });
      await store.txn({ success: large.map((key) => ({ kind: 'deleteRange', range: { key } })) });
    });
    const watch = store.watch({ prefix: '/big/' }, { startRevision: full, fragments: true });
    await capped('revocation', () => store.revokeLease(leaseId));
    t.equal((await store.count({ prefix: '/big/' })).count, 0);
    await capped('its events, with previous values', async () => {
      let bytes = 0;
      for await (const batch of watch) {
        if (batch.kind !== 'events') continue;
        for (const { previous } of batch.events) bytes += previous!.value.length;
        if (batch.more !== true) break;
      }
      t.equal(bytes, 15_000 * VALUE_BYTES);
    });
    const { revision } = await store.put('/small', '2');
    t.equal((await store.count({ prefix: '/big/' }, { revision: full })).count, 15_000);
    await store.compact(revision);
    await capped('compaction', reclaimed);
  });
});

t.test('a full store is emptied by kubectl delete namespace', { skip }, async (t) => {
  const { cluster, store, capped, undisturbed, writable } = await setUp(t);
  const kubectl = cluster.kubectl();
  await kubectl.ok(['create', 'namespace', 'big']);
  const create = async (i: number): Promise<boolean> => {
    const data = { noise: noise(700_000).toString('base64') };
    const response = await cluster.request({
      ...{ method: 'POST', path: '/api/v1/namespaces/big/configmaps' },
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ metadata: { name: `c${i}` }, data }),
    });
    await once(response.resume(), 'end');
    return response.statusCode === 201;
  };
  let objects = 0;
  await capped('fill', async () => {
    while (await create(objects)) objects += 1;
  });
  t.match((await store.status()).alarms[0], { kind: 'noSpace' }, `full with ${objects} objects`);
  await undisturbed(async () => {
    await capped('delete', async () => {
      const deletion = kubectl.start(['delete', 'namespace', 'big']);
      t.strictSame(await once(deletion, 'exit'), [0, null]);
    });
    await capped('until writes resume', writable);
  });
  t.equal((await store.count({ prefix: '/registry/configmaps/big/' })).count, 0);
});
