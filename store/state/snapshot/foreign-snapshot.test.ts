/** Snapshots of another store's changes, in cases that a real etcd does not produce on demand. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { EMPTY_AUTH_TABLE } from '../../auth';
import { MemoryEngine } from '../../engine';
import type { Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { ALL, at, Bench, CLUSTER } from '../test-support';
import { ForeignSnapshot, type ForeignChange, type ForeignState } from './foreign-snapshot';
import { VALUE_BYTES_MAX } from './snapshot-format';
import { restoreForeign } from './state-restore';

/** A store without leases, in which `values` were put under one key. */
function stateOf(leaseId: string, ...values: readonly string[]): ForeignState {
  const key = utf8('a');
  const createRevision = 2 as Revision;
  const changes = values.map(utf8).map((value, i) => {
    const main = (createRevision + i) as Revision;
    const pair = { key, value, createRevision, modRevision: main, version: 1 + i, leaseId };
    return { main, key, sub: 0, pair };
  });
  const rest = { compactRevision: createRevision, leases: new Map(), auth: EMPTY_AUTH_TABLE };
  const revision = changes.at(-1)!.main;
  return { ...rest, revision, changes, refuse: (what) => new RangeError(what) };
}

/** Restores the state, and verifies all records of the result. */
async function restored(state: ForeignState, keepsHistory = true, madeMs = 0) {
  const snapshot = new ForeignSnapshot(() => state, { keepsHistory, madeMs });
  const engine = new MemoryEngine();
  const revision = at(state.revision + (keepsHistory ? 0 : 10));
  const restore = await restoreForeign(snapshot, { engine, memberCount: 1, revision });
  const members = [{ memberId: CLUSTER, name: 'a', address: 'a:1' }];
  await restore.finish({ clusterId: CLUSTER, members });
  const { store } = await Bench.open(engine, { retainsHistory: true });
  await store.checks.scrub(() => Promise.resolve());
  return { snapshot, store };
}

function renamed({ pair, ...change }: ForeignChange, key: Uint8Array): ForeignChange {
  return { ...change, key, pair: pair && { ...pair, key } };
}

t.test('a missing change is rejected, unless the history is dropped', async (t) => {
  const state = stateOf(NO_ID, '1', '2', '3', '4');
  const all = [...state.changes];
  for (const missing of [1, 2, 3]) {
    const changes = all.toSpliced(missing, 1);
    await t.rejects(
      restored({ ...state, changes }),
      new RangeError(`revision ${2 + missing} is missing`),
    );
    await t.resolves(restored({ ...state, changes }, false));
  }
});

t.test('the digest covers the content, and not how far a compaction has come', async (t) => {
  const digestOf = async (values: string, from = 0, keepsHistory = true, madeMs = 0) => {
    const state = stateOf(NO_ID, ...values.split(''));
    const compacted = { ...state, compactRevision: at(4), changes: [...state.changes].slice(from) };
    return (await restored(compacted, keepsHistory, madeMs)).snapshot.digest;
  };
  t.equal(await digestOf('abcde'), await digestOf('abcde', 2));
  t.equal(await digestOf('abcde', 0, false), await digestOf('abxxe', 0, false));
  const different = await Promise.all(
    ['abcde', 'abxde', 'abcxe', 'abcdx'].map((it) => digestOf(it)),
  );
  different.push(await digestOf('abcde', 0, true, 1));
  const leases = new Map([['00000000000000aa', 5]]);
  for (const state of [stateOf(NO_ID, 'a'), { ...stateOf(NO_ID, 'a'), leases }]) {
    different.push((await restored(state)).snapshot.digest);
  }
  t.equal(new Set(different).size, different.length);
});

t.test('the gaps that a compaction has left in its own revision are closed', async (t) => {
  const state = stateOf(NO_ID, 'a');
  const [first] = [...state.changes];
  const changes = [3, 7].map((sub) => ({ ...renamed(first!, utf8(`key ${sub}`)), sub }));
  const { store } = await restored({ ...state, changes });
  t.equal((await store.events.read(at(2))).changes[0]?.events.length, 2);
});

t.test('keys outlive a lease that is missing, as in etcd', async (t) => {
  const leaseId = '00000000000000aa';
  const { snapshot, store } = await restored(stateOf(leaseId, 'a'), false);
  t.same([snapshot.keys, snapshot.missingLeases], [1, [leaseId]]);
  t.equal(store.lease(leaseId)?.ttlSeconds, STORE_LIMITS.leaseTtlSecondsMax);
  const [leased] = stateOf(leaseId, 'a').changes;
  const state = stateOf(NO_ID, 'a', 'b');
  const changes = [...state.changes].with(0, leased!);
  t.same((await restored({ ...state, changes })).snapshot.missingLeases, [], 'but no old version');
});

t.test('the longest key is converted with its history, and a longer one is rejected', async (t) => {
  const convert = (keyBytes: number, ...values: readonly string[]) => {
    const state = stateOf(NO_ID, ...values);
    const changes = [...state.changes].map((each) => renamed(each, new Uint8Array(keyBytes)));
    return restored({ ...state, changes });
  };
  await t.resolves(convert(STORE_LIMITS.keyBytesMax, 'old', 'new'));
  await t.rejects(convert(STORE_LIMITS.keyBytesMax + 1, 'new'), { code: 'STORE_TOO_LARGE' });
});

t.test('a value that is too large is named, and not passed on as a corrupt record', async (t) => {
  const state = stateOf(NO_ID, 'x'.repeat(VALUE_BYTES_MAX), 'new');
  const size = `"a" .${VALUE_BYTES_MAX + 1} bytes`;
  await t.rejects(restored(state), new RegExp(`an old version of ${size}`));
  await t.rejects(restored({ ...state, compactRevision: at(3) }), new RegExp(size));
  t.same((await restored(state, false)).snapshot.largeKeys, [], 'unless it is dropped');
  const current = stateOf(NO_ID, 'old', 'x'.repeat(VALUE_BYTES_MAX));
  await t.rejects(restored(current, false), new RegExp(`Too large: ${size}`));
  const large = stateOf(NO_ID, 'x'.repeat(STORE_LIMITS.requestBytesMax));
  t.match((await restored(large)).snapshot.largeKeys, [/^"a" .\d+ bytes/]);
});

t.test('a delete at the compact revision is offered only with its previous value', async (t) => {
  const state = { ...stateOf(NO_ID, 'old', 'new', 'again'), compactRevision: at(3) };
  const [old, changed, again] = [...state.changes];
  const tombstone = { ...changed!, pair: undefined };
  const later = { ...again!, pair: { ...again!.pair!, createRevision: at(4), version: 1 } };
  for (const [name, changes, first] of [
    ['etcd 3.4 keeps nothing of it', [later], 4],
    ['newer releases keep the tombstone', [tombstone, later], 4],
    ['nothing follows it', [tombstone], 4],
    ['keelson keeps the value', [old!, tombstone, later], 3],
    ['a put', [changed!, again!], 3],
  ] as const) {
    const { store } = await restored({ ...state, changes, revision: changes.at(-1)!.main });
    t.equal(store.retainer.reach().eventsRevision, first, name);
    const read = store.retained.events({ range: ALL, revision: at(3), sub: 0, noPuts: false });
    if (first === 3) await t.resolves(read);
    else await t.rejects(read, { code: 'STORE_COMPACTED', details: { compactRevision: 4 } });
  }
});
