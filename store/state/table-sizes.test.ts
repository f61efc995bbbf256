/**
 * Goal: each table that clients can grow counts by what it takes (S27).
 * Method: the counted memory is compared with the heap after a collection, and the counted records
 * with the engine's. The sizes are just beyond a power of two, where V8's maps are emptiest.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { hexIdFromBytes } from '../../base/encoding/hex-id';
import { rightsOf, type AuthChange } from '../auth';
import type { CommandBody } from '../command';
import { readAll } from '../engine';
import { Lessor } from '../lease';
import { memoryBudget } from '../memory-budget';
import { NAMESPACE, SESSION_LIMITS, SESSIONS_MAX } from '../mvcc';
import { Fill, indexBytesOf, measureTables, ROOM, StateStore } from '.';
import { Bench, CLUSTER, CONF, put, quiet, times } from './test-support';

// Other threads would keep or free memory at times of their own.
setFlagsFromString('--no-concurrent-array-buffer-sweeping --no-maglev --no-turbofan');
setFlagsFromString('--expose-gc --no-flush-bytecode');
const collect = runInNewContext('gc') as () => void;

/** Nothing large becomes garbage, which V8 might free in the middle of a later measurement. */
const KEPT: unknown[] = [];

const COUNT = 8_200;
const HASH = `$2b$10$${'x'.repeat(53)}`;

const idOf = (i: number): string => hexIdFromBytes(new Uint8Array(Uint32Array.of(i, 1).buffer));
const grant = (i: number): CommandBody => ({
  kind: 'leaseGrant',
  leaseId: idOf(i),
  ttlSeconds: 86_400,
});
const auth = (change: AuthChange): CommandBody => ({ kind: 'auth', change });
const open: CommandBody = { kind: 'openSession', token: 7, sessionsMax: SESSIONS_MAX };
const permit = (role: string, key: string): CommandBody =>
  auth({
    kind: 'roleGrantPermission',
    role,
    permission: { kind: 'readWrite', range: { key: utf8(key) } },
  });

async function takenBytes(): Promise<number> {
  // The memory of buffers is freed after the collection.
  for (let round = 0; round < 2; round++) await setImmediate().then(collect);
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** What a leader holds, once every user has made a request. */
async function serve(bench: Bench): Promise<StateStore> {
  const { engine } = bench;
  const store = await StateStore.open({ engine, clusterId: CLUSTER });
  const lessor = new Lessor({ electionTimeoutMs: 1, checkpointMs: 1 }, 0.5, store.leases());
  const table = store.auth();
  for (const user of table.users.keys()) rightsOf(table, { user, authRevision: table.revision });
  KEPT.push(bench, store, lessor);
  return store;
}

async function recordBytesIn({ engine }: Bench): Promise<number> {
  const range = { start: Uint8Array.of(NAMESPACE.lease), end: Uint8Array.of(NAMESPACE.index) };
  const records = await readAll(engine, range);
  return records.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}

async function checkSizes(t: Test, bench: Bench): Promise<void> {
  const tables = bench.store.tableSizes();
  t.equal(tables.recordBytes, await recordBytesIn(bench));
  const measure = async (): Promise<number> => {
    const before = await takenBytes();
    const store = await serve(bench);
    const taken = (await takenBytes()) - before;
    t.strictSame(store.tableSizes(), tables, 'a start counts the same');
    return indexBytesOf({ index: store.index, tables }) / taken;
  };
  const isClose = (ratio: number): boolean => ratio > 0.9 && ratio < 1.5;
  // The test runner frees megabytes of its own once, which spoils one measurement.
  const first = await measure();
  const ratio = isClose(first) ? first : await measure();
  t.ok(isClose(ratio), `${ratio} bytes are counted for each that is taken`);
}

const LOADS: Record<string, () => CommandBody[]> = {
  leases: () => times(COUNT, grant),
  'leases with a key': () =>
    times(COUNT, (i) => [grant(i), quiet(put(`/sessions/${idOf(i)}`, '', idOf(i)))]).flat(),
  'leases with distant keys': () =>
    times(COUNT / 2, (i) => [
      grant(i),
      ...['a', 'b', 'c'].map((prefix) => quiet(put(`/${prefix}/${i}`, '', idOf(i)))),
    ]).flat(),
  users: () =>
    times(COUNT / 2, (i) => auth({ kind: 'userAdd', user: `user-${i}`, passwordHash: HASH })),
  'roles with long names': () =>
    times(COUNT / 2, (i) => auth({ kind: 'roleAdd', role: `${i}${'я'.repeat(99)}` })),
  'users with roles': () => [
    ...times(10, (i) => auth({ kind: 'roleAdd', role: `role-${i}` })),
    ...times(500, (i) => auth({ kind: 'userAdd', user: `user-${i}`, passwordHash: HASH })),
    ...times(5_000, (i) =>
      auth({ kind: 'userGrantRole', user: `user-${i % 500}`, role: `role-${Math.floor(i / 500)}` }),
    ),
  ],
  permissions: () =>
    times(100, (i) => [
      auth({ kind: 'roleAdd', role: `r${i}` }),
      auth({ kind: 'userAdd', user: `u${i}`, passwordHash: HASH }),
      auth({ kind: 'userGrantRole', user: `u${i}`, role: `r${i}` }),
      ...times(30, (n) => permit(`r${i}`, `/tenants/${i}/${n}/key`)),
    ]).flat(),
  sessions: () => times(SESSIONS_MAX, () => open),
};

for (const [name, load] of Object.entries(LOADS)) {
  t.test(`${name} count by what they take`, async (t) => {
    const bench = await Bench.open();
    const commands = load();
    KEPT.push(commands, await bench.apply(...commands));
    await checkSizes(t, bench);
  });
}

t.test('the outcomes of sessions count by what they take', async (t) => {
  const bench = await Bench.open();
  await bench.apply(open);
  const entries = bench.entries(times(COUNT, grant)).map((entry, i) => {
    const writeId = { sessionId: 1, token: 7, sequence: i + 1, firstPending: 1 };
    return { ...entry, command: { ...entry.command!, writeId } };
  });
  await bench.store.apply(entries, CONF);
  await bench.apply({ kind: 'leaseExpire', leaseIds: times(COUNT, idOf), term: 1 });
  await checkSizes(t, bench);
});

t.test('what is removed stops counting', async (t) => {
  const bench = await Bench.open();
  await bench.apply(auth({ kind: 'userAdd', user: 'stays', passwordHash: HASH }), put('k', ''));
  const before = bench.store.tableSizes();
  await bench.apply(
    grant(1),
    auth({ kind: 'roleAdd', role: 'r' }),
    auth({ kind: 'userGrantRole', user: 'stays', role: 'r' }),
    permit('r', 'k'),
    ...times(600, (i) => put(`k${i}`, '', idOf(1))),
  );
  await bench.apply({
    kind: 'leaseCheckpoint',
    checkpoints: [{ leaseId: idOf(1), remainingSeconds: 1 }],
    term: 1,
  });
  await bench.apply(
    { kind: 'leaseRevoke', leaseId: idOf(1) },
    auth({ kind: 'roleDelete', role: 'r' }),
  );
  t.strictSame([bench.store.tableSizes(), bench.store.index.leaseBytes], [before, 0]);
});

t.test('sessions alone, which no operator can delete, fill no member', async (t) => {
  const { store } = await Bench.open();
  const { outcomesMax: outcomes } = SESSION_LIMITS;
  const tables = measureTables({
    leases: new Map(),
    members: store.members(),
    alarms: [],
    sessions: { size: 2 * SESSIONS_MAX, outcomes, recordBytes: 48 * outcomes } as never,
    recordBytes: 0,
    authMemoryBytes: 0,
  });
  const bytes = tables.recordBytes;
  const sizes = { index: store.index, tables, usedBytes: bytes, fileBytes: bytes, density: 1 };
  const { indexBytes } = memoryBudget(0);
  t.notOk(new Fill(sizes, { quotaBytes: 65_536, indexBytes }).exceeds(ROOM));
  t.equal(new Fill(sizes, { quotaBytes: 2 ** 31, indexBytes }).dataBytes, bytes);
});
