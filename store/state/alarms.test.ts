/** Alarms are replicated state that apply enforces (S27), and survive restarts and snapshots. */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { Alarm } from '../alarm';
import type { CommandBody, CommandResult } from '../command';
import { openLevelEngine } from '../engine/level-engine';
import type { Txn } from '../kv';
import { StateStore } from './state-store';
import { at, Bench, CLUSTER, LEASE, put, remove, seeded } from './test-support';

const [A, B] = ['000000000000000a', '000000000000000b'] as const;

const change = (alarm: Alarm, isRaised = true): CommandBody => ({ kind: 'alarm', alarm, isRaised });
const txn = (success: Txn['success'], failure: Txn['failure'] = []): CommandBody => ({
  kind: 'txn',
  txn: { compare: [], success, failure },
});

const outcome = (result: CommandResult): string =>
  result.kind === 'failed' ? result.error.code : result.kind;

const READ = {
  kind: 'range',
  range: { key: utf8('a') },
  revision: at(0),
  limit: 0,
  keysOnly: false,
  countOnly: false,
} as const;
const COMMANDS: readonly CommandBody[] = [
  put('a', '9'),
  txn(
    [remove('x')],
    [{ kind: 'txn', txn: { compare: [], success: [put('a', '1')], failure: [] } }],
  ),
  { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 10 },
  txn([remove('b')]),
  remove('a'),
  txn([READ]),
  { kind: 'compact', revision: at(3) },
];

t.test('a NOSPACE alarm rejects commands that add data, and allows the rest (S27)', async (t) => {
  const bench = await seeded();
  await bench.apply(change({ kind: 'noSpace', memberId: A }));
  const outcomes: string[] = [];
  for (const body of COMMANDS) outcomes.push(outcome(await bench.one(body)));
  const refused = 'STORE_NO_SPACE';
  t.same(outcomes, [refused, refused, refused, 'txn', 'deleteRange', 'txn', 'compact']);

  await bench.apply(change({ kind: 'noSpace', memberId: B }));
  await bench.apply(change({ kind: 'noSpace', memberId: A }, false));
  t.equal(outcome(await bench.one(put('a', '1'))), refused, 'the other member has no space');
  await bench.apply(change({ kind: 'noSpace', memberId: B }, false));
  t.equal(outcome(await bench.one(put('a', '1'))), 'put');
});

t.test('a CORRUPT alarm rejects all writes (S52)', async (t) => {
  const bench = await seeded();
  await bench.apply(change({ kind: 'corrupt', memberId: A }));
  const outcomes: string[] = [];
  for (const body of COMMANDS) outcomes.push(outcome(await bench.one(body)));
  const refused = 'STORE_CORRUPT';
  t.same(outcomes, [refused, refused, refused, refused, refused, 'txn', 'compact']);
  t.equal(await bench.keys(), 'a=3 b=2');
});

t.test('alarms survive a restart, and are cleared when their member is removed', async (t) => {
  const bench = await seeded();
  const mine: Alarm = { kind: 'noSpace', memberId: A };
  const other: Alarm = { kind: 'corrupt', memberId: B };
  await bench.apply(change(mine), change(other), change(mine));
  t.same(bench.store.alarms(), [mine, other]);
  await bench.store.close();
  const again = await Bench.open(bench.engine.crash(0));
  t.same(again.store.alarms(), [mine, other]);

  const { store } = again;
  const configuration = (voters: string[]): typeof conf => ({ ...conf, voters });
  const conf = store.applied().confState;
  const requestId = { memberId: A, incarnation: 1, counter: 99 };
  const members = [A, B].map((memberId) => ({ memberId, name: memberId, address: 'a:1' }));
  const entry = (): { index: number; term: number; isConfChange: true } => ({
    index: store.applied().index + 1,
    term: 1,
    isConfChange: true,
  });
  const command = { kind: 'memberChange' as const, members, requestId };
  await store.apply([{ ...entry(), command }], configuration([A, B]));
  await store.apply([{ ...entry(), command: undefined }], configuration([A]));
  t.same(store.alarms(), [mine]);
  await again.apply(change(other));
  t.same(store.alarms(), [mine], 'nor does it come back');
});

t.test('LevelDB returns the space of a full store, whatever pinned it (S27)', async (t) => {
  const emptied = async (name: string) => {
    const engine = await openLevelEngine({ directory: `${t.testdirName}/${name}` });
    const store = await StateStore.open({ engine, clusterId: CLUSTER });
    t.teardown(() => store.close().then(() => engine.close()));
    const bench = new Bench(engine, store);
    for (const key of 'abcdefgh') await bench.apply(put(key, randomBytes(50_000).toString('hex')));
    await bench.apply(change({ kind: 'noSpace', memberId: A }), remove('a', 'z'));
    await bench.apply({ kind: 'compact', revision: store.revision() });
    await store.flush();
    t.ok((await store.sizeBytes()) > 400_000);
    const reader = engine.snapshot();
    while (await store.compactSlice());
    return { store, reader };
  };
  t.testdir();
  const idle = await emptied('idle');
  idle.reader.close();
  await idle.store.upkeep.reclaim();
  t.ok((await idle.store.sizeBytes()) < 10_000, 'the view kept for reads does not pin it');

  const read = await emptied('read');
  await read.store.upkeep.reclaim();
  t.ok((await read.store.sizeBytes()) > 400_000, 'a reader pins it');
  read.reader.close();
  await read.store.upkeep.rewrite();
  t.ok((await read.store.sizeBytes()) < 10_000, 'and a rewrite frees it afterwards');
});
