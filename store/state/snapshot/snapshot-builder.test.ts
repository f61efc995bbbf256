/** Snapshots of another store's changes, in cases that a real etcd does not produce on demand. */
import { buffer } from 'node:stream/consumers';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { EMPTY_AUTH_TABLE } from '../../auth';
import { MemoryEngine } from '../../engine';
import type { Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { ALL, at, Bench, CLUSTER } from '../test-support';
import { buildSnapshot, type ForeignState } from './snapshot-builder';
import { SnapshotCheck } from './snapshot-check';
import { VALUE_BYTES_MAX } from './snapshot-format';
import { StateRestore } from './state-restore';

/** A store without leases, in which `values` were put under one key. Offsets are their indexes. */
function stateOf(leaseId: string, ...values: readonly string[]): ForeignState {
  const key = utf8('a');
  const createRevision = 2 as Revision;
  const changes = values.map(utf8).map((value, i) => {
    const main = (createRevision + i) as Revision;
    const pair = { key, value, createRevision, modRevision: main, version: 1 + i, leaseId };
    return { main, key, pair, offset: i };
  });
  const rest = { compactRevision: createRevision, leases: new Map(), auth: EMPTY_AUTH_TABLE };
  return { ...rest, changes, readValue: (target, i) => target.set(utf8(values[i]!)) };
}

t.test('a value that changes during a conversion is rejected', async (t) => {
  for (const changed of ['old', 'new']) {
    const { readValue } = stateOf(NO_ID, ...['old', 'new'].map((v) => v.replace(changed, 'bad')));
    const state = { ...stateOf(NO_ID, 'old', 'new'), readValue };
    const built = buildSnapshot(state, new MemoryEngine(), true);
    const read = built.then(({ pieces }) => buffer(pieces()));
    await t.rejects(read, /changed while it was read/, changed);
  }
});

t.test('keys outlive a lease that is missing, as in etcd', async (t) => {
  const leaseId = '00000000000000aa';
  const state = stateOf(leaseId, 'a');
  const { header, pieces, missingLeases } = await buildSnapshot(state, new MemoryEngine(), false);
  const check = new SnapshotCheck(header);
  for await (const piece of pieces()) check.look(piece);
  check.finish();
  t.same([check.keys, missingLeases], [1, [leaseId]]);
});

t.test('the longest key is converted with its history, and a longer one is rejected', async (t) => {
  const convert = async (keyBytes: number, ...values: readonly string[]): Promise<Buffer> => {
    // The history escapes each zero byte.
    const key = new Uint8Array(keyBytes);
    const state = stateOf(NO_ID, ...values);
    const changes = [...state.changes].map((change) => ({
      ...change,
      key,
      pair: change.pair && { ...change.pair, key },
    }));
    return buffer((await buildSnapshot({ ...state, changes }, new MemoryEngine(), true)).pieces());
  };
  await t.resolves(convert(STORE_LIMITS.keyBytesMax, 'old', 'new'));
  await t.rejects(convert(STORE_LIMITS.keyBytesMax + 1, 'new'), { code: 'STORE_TOO_LARGE' });
});

t.test('a value that is too large is named, and not passed on as a corrupt record', async (t) => {
  const state = stateOf(NO_ID, 'x'.repeat(VALUE_BYTES_MAX), 'new');
  const { header, pieces } = await buildSnapshot(state, new MemoryEngine(), true);
  const check = new SnapshotCheck(header);
  const read = async () => {
    for await (const piece of pieces()) check.look(piece);
  };
  await t.rejects(read, new RegExp(`an old version of "a" .${VALUE_BYTES_MAX + 1} bytes`));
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
    const { header, pieces } = await buildSnapshot({ ...state, changes }, new MemoryEngine(), true);
    const engine = new MemoryEngine();
    const revision = changes.at(-1)!.main;
    const restore = new StateRestore({ engine, header, memberCount: 1, revision });
    for await (const piece of pieces()) await restore.write(piece);
    const members = [{ memberId: CLUSTER, name: 'a', address: 'a:1' }];
    await restore.finish({ clusterId: CLUSTER, members });
    const { store } = await Bench.open(engine, { retainsHistory: true });
    t.equal(store.retainer.reach().eventsRevision, first, name);
    const read = store.retained.events({ range: ALL, revision: at(3), sub: 0, noPuts: false });
    if (first === 3) await t.resolves(read);
    else await t.rejects(read, { code: 'STORE_COMPACTED', details: { compactRevision: 4 } });
  }
});
