/**
 * Goal: a record that has silently gone causes `STORE_CORRUPT`, and never a wrong result (S7).
 * Method: each record of a small state is removed in turn: while it runs, before a start from the
 * stored index, and before a start that replays. Every read is compared with the intact state's.
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import type { CommandBody } from '../../command';
import { MemoryEngine, readAll } from '../../engine';
import { changeBounds, changeKey, describeKey, META_KEYS, NAMESPACE } from '../../mvcc';
import { TABLE_NAMESPACES } from '../../mvcc';
import { NO_CACHE, tuningWith } from '../../tuning';
import { eventsOf, expectSame, exported } from '../apply/test-support';
import type { StateStore } from '../state-store';
import { ALL, at, Bench, compact, CONF, LEASE, put, quiet, remove } from '../test-support';
import { settle, times, TINY, txnOf } from '../test-support';

const CORRUPT = { code: 'STORE_CORRUPT' };
const OPTIONS = { tuning: tuningWith({ ...TINY, batchLimits: { keysMax: 3, bytesMax: 1e6 } }) };
const OTHER_LEASE = '00000000000000bb';
const MEMBERS = [...CONF.voters, ...CONF.learners, '0000000000000004'].map((memberId) => ({
  memberId,
  name: memberId,
  address: `${memberId}:1`,
}));
const putAll = (keys: string, value: string, leaseId?: string): CommandBody =>
  txnOf(keys.split('').map((key) => put(key, value, leaseId)));

/** Revisions 5 to 10 can be read, and every namespace has a record. */
async function intactState(): Promise<Bench> {
  const bench = await Bench.open(new MemoryEngine(), { ...OPTIONS, initialMembers: MEMBERS });
  await bench.store.apply([{ index: 1, term: 1, command: undefined, isConfChange: true }], CONF);
  await bench.apply(
    { kind: 'openSession', token: 1, sessionsMax: 2 },
    { kind: 'auth', change: { kind: 'userAdd', user: 'user', passwordHash: '' } },
    { kind: 'auth', change: { kind: 'roleAdd', role: 'role' } },
    { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 },
    { kind: 'leaseGrant', leaseId: OTHER_LEASE, ttlSeconds: 5 },
    putAll('abcdefgh', '2'),
    putAll('abc', '3'),
    remove('h'),
    putAll('ab', '5'),
    remove('c'),
    putAll('bgxy', '7', LEASE),
    { kind: 'leaseRevoke', leaseId: LEASE },
    putAll('ijk', '9', OTHER_LEASE),
    txnOf([remove('e', 'k'), put('z', '10')]),
    compact(5),
    { kind: 'alarm', alarm: { kind: 'noSpace', memberId: CONF.voters[0]! }, isRaised: true },
  );
  await settle(bench.store);
  return bench;
}

function readsOf(store: StateStore): (() => Promise<unknown>)[] {
  const { ranges, events } = store;
  const atEach = times(6, (i) => at(5 + i)).flatMap((revision) => [
    () => ranges.list(ALL, { revision }),
    () => ranges.list(ALL, { revision, keysOnly: true }),
    () => ranges.list(ALL, { revision, limit: 1, selection: { sortBy: 'modRevision' } }),
    () => ranges.count(ALL, revision),
    () => Promise.all(['a', 'd', 'k'].map((key) => ranges.get(utf8(key), revision))),
    () => eventsOf(store, revision),
    () => events.read(revision),
  ]);
  return [
    ...atEach,
    () => events.historyHash(at(0)),
    () => store.sizes({ range: ALL, isHistory: true, startRevision: 0 }),
    () => store.attachedKeys(OTHER_LEASE),
  ];
}

function unlessCorrupt(error: unknown): undefined {
  if (!hasCode(error, 'STORE_CORRUPT')) throw error;
  return undefined;
}

t.test('a missing record fails what needs it, and changes no result (S7)', async (t) => {
  const intact = await intactState();
  const wanted = await Promise.all(readsOf(intact.store).map((read) => read()));
  const replayed = intact.engine.fork();
  await intact.store.indexStore.store();
  const namespaces = new Set<number>();
  for (const { key } of await readAll(replayed, ALL)) {
    const isChange = key[0] === NAMESPACE.change;
    if (!isChange && !TABLE_NAMESPACES.includes(key[0]!)) continue;
    namespaces.add(key[0]!);
    const name = describeKey(key);
    const running = await Bench.open(replayed.fork(), OPTIONS);
    const stored = intact.engine.fork();
    const unstored = replayed.fork();
    for (const engine of [running.engine, stored, unstored]) engine.corrupt(key, undefined);
    await t.rejects(Bench.open(unstored, OPTIONS), CORRUPT, `a replay without ${name}`);
    const started = await Bench.open(stored, OPTIONS).catch(unlessCorrupt);
    t.equal(started !== undefined, isChange, 'a start reads the tables, but no indexed change');
    for (const { store } of started ? [started] : [running]) {
      for (const [number, read] of readsOf(store).entries()) {
        const found = await read().catch(unlessCorrupt);
        if (found !== undefined)
          expectSame(`read ${number} without ${name}`, found, wanted[number]);
      }
    }
    const source = running.store.export();
    const send = async (): Promise<void> => {
      while (await source.next(1_000));
    };
    await t.rejects(send(), CORRUPT, 'the sender of an export notices');
    await t.rejects(
      running.store.checks.scrub(() => Promise.resolve()),
      CORRUPT,
    );
  }
  t.same([...namespaces], [...TABLE_NAMESPACES, NAMESPACE.change]);
  await t.resolves(exported(intact.store));
});

t.test('an outdated record of a table is corruption too (S7)', async (t) => {
  const bench = await intactState();
  const before = await readAll(bench.engine, ALL);
  const checkpoints = [{ leaseId: OTHER_LEASE, remainingSeconds: 1 }];
  const writeId = { sessionId: 2, token: 1, sequence: 1, firstPending: 1 };
  await bench.apply(
    { kind: 'alarm', alarm: { kind: 'noSpace', memberId: CONF.voters[0]! }, isRaised: false },
    { kind: 'leaseCheckpoint', term: 1, checkpoints },
    { kind: 'memberMove', memberId: CONF.voters[0]!, address: 'moved:1' },
    { kind: 'auth', change: { kind: 'userGrantRole', user: 'user', role: 'role' } },
    Object.assign({ writeId }, txnOf([])),
  );
  await t.resolves(Bench.open(bench.engine.fork()));
  const outdated = before.filter(({ key, value }) => {
    const now = bench.engine.getSync(key) ?? new Uint8Array(0);
    return TABLE_NAMESPACES.includes(key[0]!) && Buffer.compare(value, now) !== 0;
  });
  t.equal(outdated.length, 6);
  for (const { key, value } of outdated) {
    const engine = bench.engine.fork();
    engine.corrupt(key, value);
    await t.rejects(Bench.open(engine), CORRUPT, describeKey(key));
  }
});

t.test('a start from the stored index notices a missing later change (S76)', async (t) => {
  const bench = await Bench.open();
  await bench.apply(putAll('ab', '2'));
  await bench.store.indexStore.store();
  await bench.apply(putAll('abc', '3'), remove('a'), put('b', '5'));
  for (const { key } of await readAll(bench.engine, changeBounds(3))) {
    const engine = bench.engine.fork();
    engine.corrupt(key, undefined);
    await t.rejects(Bench.open(engine), CORRUPT, describeKey(key));
  }
});

t.test('a lost position of removal does not bring back half of a history', async (t) => {
  const { engine } = await intactState();
  engine.corrupt(META_KEYS.compactDone, undefined);
  await t.rejects(Bench.open(engine), CORRUPT);
});

t.test('a version that awaits removal does not stand in for its lost successor', async (t) => {
  const bench = await Bench.open();
  await bench.apply(putAll('ab', 'old'), putAll('ab', 'new'), put('c', ''), compact(4));
  await bench.store.compactSlice(1);
  bench.engine.corrupt(changeKey(3, 1), undefined);
  await t.rejects(Bench.open(bench.engine.fork()), { message: /state hash mismatch/ });
  await bench.apply(quiet(put('b', '')));
  await t.rejects(Bench.open(bench.engine), { message: /a version of the key "b" is missing/ });
});

t.test('a command that needs a missing value fails, and one that replaces it works', async (t) => {
  const commands = [put('a', ''), { ...quiet(put('a', '')), ignoreValue: true }];
  for (const command of [...commands, remove('a', 'z'), undefined]) {
    const bench = await Bench.open(undefined, { tuning: tuningWith(NO_CACHE) });
    await bench.apply(putAll('ab', '2'));
    bench.engine.corrupt(changeKey(2, 0), undefined);
    if (command !== undefined) await t.rejects(bench.apply(command), CORRUPT);
    else {
      await bench.apply(quiet(put('a', '3')));
      t.equal(await bench.keys(), 'a=3 b=2');
    }
  }
});
