/** Restoring a new cluster from a snapshot of another one. */
import t from 'tap';
import { hasCode } from '../../../base/error';
import type { AuthChange } from '../../auth';
import { MemoryEngine } from '../../engine';
import { LIFELONG_TTL_SECONDS } from '../../limits';
import { StateImport } from './state-import';
import { StateRestore } from './state-restore';
import { StateStore } from '../state-store';
import { ALL, at, Bench, LEASE, put, remove } from '../test-support';

const MEMBERS = ['a', 'b', 'c'].map((n) => ({
  memberId: `00000000000000${n}${n}`,
  name: `r-${n}`,
  address: `${n}:1`,
}));
const NEW_CLUSTER = '00000000000000c2';
const BASE = at(1_000_000_007);

/** A source with keys, a lease and history, and the state restored from it. */
async function restored(revision = BASE, [old, value] = ['1', '4']) {
  const source = await Bench.open();
  await source.one({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 60 });
  await source.apply(put('a', old), put('b', '2'), put('a', '3'), put('c', value, LEASE));
  await source.apply(remove('b'), { kind: 'compact', revision: at(3) });
  return restoreOf(source, revision, 50);
}

async function restoreOf(
  source: Bench,
  revision: typeof BASE,
  pieceBytes: number,
  members = MEMBERS,
  isEmbedded = false,
) {
  const reading = source.store.export('backup');
  const engine = new MemoryEngine();
  const { header } = await reading.meta();
  const restore = new StateRestore({
    engine,
    header,
    memberCount: members.length,
    isEmbedded,
    revision,
  });
  for (;;) {
    const piece = await reading.next(pieceBytes);
    if (piece === undefined) break;
    await restore.write(piece);
  }
  reading.close();
  const position = await restore.finish({ clusterId: NEW_CLUSTER, members });
  t.same(
    position.confState.voters,
    members.map(({ memberId }) => memberId),
  );
  const store = await StateStore.open({ engine, clusterId: NEW_CLUSTER });
  return { source, engine, bench: new Bench(engine, store) };
}

t.test('a restore keeps keys and leases, and has new members and revisions', async (t) => {
  const { source, bench, engine } = await restored();
  t.equal(await bench.keys(), await source.keys());
  t.equal(bench.store.stateHash(), source.store.stateHash());
  t.equal(bench.store.revision(), BASE);
  t.same([...bench.store.leases()], [...source.store.leases()]);
  t.same(
    [...bench.store.members().members.values()].map(({ name, address }) => ({ name, address })),
    MEMBERS.map(({ name, address }) => ({ name, address })),
  );
  await t.rejects(StateStore.open({ engine, clusterId: '00000000000000c1' }), /belongs to cluster/);
});

t.test('a lock of a shared directory gets a TTL, unless a sole openStore frees it', async (t) => {
  const source = await Bench.open();
  await source.one({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: LIFELONG_TTL_SECONDS });
  await source.apply(put('lock', '', LEASE));
  const { bench } = await restoreOf(source, BASE, 50);
  t.match([...bench.store.leases()], [{ leaseId: LEASE, ttlSeconds: 15, remainingSeconds: 15 }]);
  t.equal(bench.store.stateHash(), source.store.stateHash());
  await bench.one({ kind: 'leaseRevoke', leaseId: LEASE });
  t.equal((await bench.store.ranges.list(ALL, {})).keyValues.length, 0);
  for (const [members, isEmbedded, ttlSeconds] of [
    [MEMBERS, true, 15],
    [MEMBERS.slice(0, 1), false, 15],
    [MEMBERS.slice(0, 1), true, LIFELONG_TTL_SECONDS],
  ] as const) {
    const { store } = (await restoreOf(source, BASE, 50, members, isEmbedded)).bench;
    t.match([...store.leases()], [{ ttlSeconds }]);
  }
});

t.test('old revisions are compacted, so that a stale cache cannot resume', async (t) => {
  const { source, bench } = await restored();
  const { events, ranges } = bench.store;
  const old = source.store.revision();
  for (const revision of [old, at(old + 1), at(BASE - 1)]) {
    t.ok(hasCode(await events.read(revision).catch((e: unknown) => e), 'STORE_COMPACTED'));
    t.ok(hasCode(await ranges.list(ALL, { revision }).catch((e: unknown) => e), 'STORE_COMPACTED'));
  }
  t.same((await events.read(BASE)).changes, [], 'a watch may start where the cluster begins');
  await bench.apply(put('a', '5'), remove('c'));
  const { changes } = await events.read(BASE);
  t.same(
    changes.map(({ revision, events: [event] }) => [revision, event?.previous?.modRevision]),
    [
      [BASE + 1, 4],
      [BASE + 2, 5],
    ],
    'changes carry the state before them, of old revisions too (S31)',
  );
  t.equal((await ranges.list(ALL, { revision: BASE })).keyValues.length, 2);
});

t.test('a restored state can be scrubbed, compacted and exported like any other', async (t) => {
  const { bench } = await restored();
  for (let round = 0; round < 3; round++) {
    const reading = bench.store.export();
    const engine = new MemoryEngine();
    const sink = new StateImport({
      engine,
      clusterId: NEW_CLUSTER,
      header: (await reading.meta()).header,
    });
    for (let piece = await reading.next(99); piece !== undefined; piece = await reading.next(99)) {
      await sink.write(piece);
    }
    await sink.finish();
    const received = await StateStore.open({ engine, clusterId: NEW_CLUSTER });
    t.equal(received.revision(), BASE + 3 * round, `round ${round}`);
    await bench.apply(put('a', 'x'), put('d', String(round)), remove('d'));
    if (round === 1) {
      await bench.apply({ kind: 'compact', revision: at(BASE + 4) });
      while (await bench.store.compactSlice());
    }
  }
});

const hashOf = async ({ store }: Bench, revision = 0): Promise<number> =>
  (await store.events.historyHash(at(revision))).hash;

t.test(
  'the history hash covers restored keys and history, and equals that of the source',
  async (t) => {
    const LAST = at(6);
    const { source, bench } = await restored(LAST);
    for (const revision of [0, 3, 4, 5]) {
      t.equal(await hashOf(bench, revision), await hashOf(source, revision), `at ${revision}`);
    }
    const otherPast = (await restored(LAST, ['other', '4'])).bench;
    t.not(await hashOf(otherPast), await hashOf(bench), 'a replaced value counts');

    const bumped = (await restored()).bench;
    const otherValue = (await restored(BASE, ['1', 'other'])).bench;
    t.not(await hashOf(otherValue, BASE), await hashOf(bumped, BASE), 'at the base revision');
    for (const each of [source, otherPast]) await each.apply({ kind: 'compact', revision: LAST });
    const compacted = await hashOf(source);
    t.equal(await hashOf(bumped), compacted, 'a bump is a compaction');
    t.equal(await hashOf(otherPast), compacted, 'a compacted value does not count');
    while (await source.store.compactSlice());
    t.equal(await hashOf(source), compacted, 'whether or not its record is deleted');

    for (const each of [bumped, otherValue]) {
      await each.apply(put('d', ''), put('d', ''), { kind: 'compact', revision: at(BASE + 2) });
    }
    t.not(await hashOf(otherValue), await hashOf(bumped), 'after writes and a compaction');
    const reason = new Error('the caller has left');
    await t.rejects(bench.store.events.historyHash(LAST, AbortSignal.abort(reason)), reason);
  },
);

const LONG_NAMES = Array.from('abcdefgh', (letter) => letter.repeat(1_500_000));

for (const [what, changes] of Object.entries<readonly AuthChange[]>({
  'a long name': [{ kind: 'userAdd', user: 'u'.repeat(256 * 1024), passwordHash: '' }],
  'a role that has outgrown any request': [
    { kind: 'roleAdd', role: 'r' },
    ...LONG_NAMES.map((name): AuthChange => {
      const permission = { kind: 'read', range: { key: Buffer.from(name) } } as const;
      return { kind: 'roleGrantPermission', role: 'r', permission };
    }),
  ],
  'a user that has outgrown any request': [
    { kind: 'userAdd', user: 'u', passwordHash: '' },
    ...LONG_NAMES.flatMap((role): AuthChange[] => [
      { kind: 'roleAdd', role },
      { kind: 'userGrantRole', user: 'u', role },
    ]),
  ],
})) {
  t.test(`a snapshot carries ${what}`, async (t) => {
    const source = await Bench.open();
    await source.apply(...changes.map((change) => ({ kind: 'auth', change }) as const));
    t.equal(source.store.auth().revision, 1 + changes.length);
    const { bench } = await restoreOf(source, BASE, 4 * 1024 * 1024);
    t.equal(bench.store.auth().revision, 1 + changes.length);
    t.equal(bench.store.stateHash(), source.store.stateHash());
  });
}

t.test('a restored state knows how large its values may be', async (t) => {
  const source = await Bench.open();
  await source.apply(put('a', 'v'.repeat(1_600_000)));
  const { bench } = await restoreOf(source, BASE, 4 * 1024 * 1024);
  t.equal(bench.store.index.largestBytes, source.store.index.largestBytes);
  t.ok(bench.store.index.largestBytes > 1_600_000);
});
