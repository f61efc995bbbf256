/** The alarms and members in the replicated state. */
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { InvariantError } from '../../base/assert';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Alarm } from '../alarm';
import type { CommandBody, CommandResult, OfferedMember } from '../command';
import { MemoryEngine, type KvEngine } from '../engine';
import { openLevelEngine } from '../engine/level/level-engine';
import type { Txn } from '../kv';
import type { Configuration } from '../mvcc';
import type { StateEntry } from './apply/batch-result';
import { StateStore } from './state-store';
import { at, Bench, CLUSTER, LEASE, put, remove, seeded, settle } from './test-support';

// Alarms are replicated state that apply enforces (S27), and survive restarts and snapshots.

const A = '000000000000000a';
const B = '000000000000000b';

const setAlarm = (alarm: Alarm, isRaised = true): CommandBody => ({
  kind: 'alarm',
  alarm,
  isRaised,
});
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
  await bench.apply(setAlarm({ kind: 'noSpace', memberId: A }));
  const outcomes: string[] = [];
  for (const body of COMMANDS) outcomes.push(outcome(await bench.one(body)));
  const refused = 'STORE_NO_SPACE';
  t.same(outcomes, [refused, refused, refused, 'txn', 'deleteRange', 'txn', 'compact']);

  await bench.apply(setAlarm({ kind: 'noSpace', memberId: B }));
  await bench.apply(setAlarm({ kind: 'noSpace', memberId: A }, false));
  t.equal(outcome(await bench.one(put('a', '1'))), refused, 'the other member has no space');
  await bench.apply(setAlarm({ kind: 'noSpace', memberId: B }, false));
  t.equal(outcome(await bench.one(put('a', '1'))), 'put');
});

t.test('a CORRUPT alarm rejects all writes (S52)', async (t) => {
  const bench = await seeded();
  await bench.apply(setAlarm({ kind: 'corrupt', memberId: A }));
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
  await bench.apply(setAlarm(mine), setAlarm(other), setAlarm(mine));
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
  await again.apply(setAlarm(other));
  t.same(store.alarms(), [mine], 'nor does it come back');
});

t.test('LevelDB returns the space of a full store once no reader needs it (S27)', async (t) => {
  t.testdir();
  for (const mode of ['reclaim', 'rewrite'] as const) {
    const directory = `${t.testdirName}/${mode}`;
    const engine = await openLevelEngine({ directory });
    const store = await StateStore.open({ engine, clusterId: CLUSTER });
    t.teardown(() => store.close().then(() => engine.close()));
    const bench = new Bench(engine, store);
    for (const key of 'abcdefgh') await bench.apply(put(key, randomBytes(50_000).toString('hex')));
    const reader = store.export();
    await bench.apply(setAlarm({ kind: 'noSpace', memberId: A }), remove('a', 'z'));
    await bench.apply({ kind: 'compact', revision: store.revision() });
    await store.flush();
    await settle(store);
    t.ok((await store.sizeBytes()) > 400_000);
    t.equal(store.usedBytes(), store.tableSizes().recordBytes, 'what a reader pins does not count');
    reader.close();
    await setImmediate();
    await settle(store);
    await store.reclaimer.pass(mode);
    t.ok((await store.sizeBytes()) < 10_000, mode);
    const diskBytes = readdirSync(directory)
      .map((name) => statSync(`${directory}/${name}`, { throwIfNoEntry: false }))
      .reduce((sum, stats) => sum + (stats?.size ?? 0), 0);
    t.ok(diskBytes < 100_000, `${diskBytes} bytes on the disk`);
  }
});

t.test('applies and flushes go on during the merges of a reclaim (S27)', async (t) => {
  const bench = await seeded();
  const { engine, store }: { engine: KvEngine; store: StateStore } = bench;
  const reclaim = engine.reclaim.bind(engine);
  await new Promise<void>((onMerging) => {
    engine.reclaim = async (range, options) => {
      await reclaim(range, options);
      await new Promise(() => onMerging());
    };
    void store.reclaimer.pass('reclaim');
  });
  await bench.apply(put('a', '1'));
  await store.flush();
  t.equal(store.durableAppliedIndex(), store.applied().index);
});

// The member table: only apply writes it, it survives restarts, and IDs are never reused.

const C = '000000000000000c';
const D = '000000000000000d';
const INITIAL = [A, B, C].map((memberId, i) => ({
  memberId,
  name: `replica-${i + 1}`,
  address: `host-${i + 1}:1`,
}));
const NEW: OfferedMember = { memberId: D, name: 'replica-4', address: 'host-4:1' };
const LOG = '00000000000000f1';

const conf = (
  voters: string[],
  learners: string[] = [],
  outgoing: string[] = [],
): Configuration => ({
  voters,
  votersOutgoing: outgoing,
  learners,
  learnersNext: [],
  autoLeave: false,
});

async function open(engine = new MemoryEngine()): Promise<Bench> {
  return Bench.open(engine, { initialMembers: INITIAL });
}

/** Applies a change of the configuration with its context, as an entry of the log carries it. */
async function change(
  { store, term }: Bench,
  configuration: Configuration,
  members: readonly OfferedMember[] = [],
): Promise<void> {
  const index = store.applied().index + 1;
  const requestId = { memberId: A, incarnation: 1, counter: index };
  const command = { kind: 'memberChange' as const, members, requestId };
  await store.apply([{ index, term, command, isConfChange: true }], configuration);
}

async function command(bench: Bench, body: CommandBody): Promise<void> {
  await bench.store.apply(bench.entries([body]), bench.store.applied().confState);
}

const names = ({ store }: Bench): string[] =>
  [...store.members().members.values()].map(({ name }) => name);

t.test(
  'a new state starts with its initial members as voters, and a joining one with none',
  async (t) => {
    const bench = await open();
    t.same(names(bench), ['replica-1', 'replica-2', 'replica-3']);
    t.same(bench.store.applied().confState, conf([A, B, C]));
    const joining = await Bench.open();
    t.same(names(joining), []);
    t.same(joining.store.applied().confState.voters, []);
  },
);

t.test('after a restart, members come from the table and not from the options (R59)', async (t) => {
  const bench = await open();
  await change(bench, conf([A, B, C], [D]), [NEW]);
  await change(bench, conf([A, C], [D]));
  await bench.store.close();
  const engine = bench.engine.fork();
  const again = await StateStore.open({ engine, clusterId: CLUSTER, initialMembers: INITIAL });
  t.same(again.members(), bench.store.members());
  t.same([...again.members().members.keys()].sort(), [A, C, D]);
  t.same([...again.members().removed.values()], [{ memberId: B, name: 'replica-2' }]);
  t.same(again.applied().confState, conf([A, C], [D]));
});

t.test(
  'a member of the outgoing half stays until the joint configuration is left (R59)',
  async (t) => {
    const bench = await open();
    await change(bench, conf([A, B, D], [], [A, B, C]), [NEW]);
    t.same(names(bench), ['replica-1', 'replica-2', 'replica-3', 'replica-4']);
    const index = bench.store.applied().index + 1;
    const leave: StateEntry = { index, term: 1, command: undefined, isConfChange: true };
    await bench.store.apply([leave], conf([A, B, D]));
    t.same(names(bench), ['replica-1', 'replica-2', 'replica-4']);
    t.ok(bench.store.members().removed.has(C));
  },
);

t.test('a rejected change leaves the table unchanged', async (t) => {
  const bench = await open();
  await change(bench, conf([A, B, C]), [NEW]);
  t.same(names(bench), ['replica-1', 'replica-2', 'replica-3']);
});

t.test('the ID of a removed member is never reused (R56)', async (t) => {
  const bench = await open();
  await change(bench, conf([A, B]));
  await t.rejects(change(bench, conf([A, B], [C]), [{ ...NEW, memberId: C }]), InvariantError);
});

t.test('the first log ID is kept, and the incarnation only increases (R66)', async (t) => {
  const bench = await open();
  const of = (memberId: string) => bench.store.members().members.get(memberId);
  t.match(of(B), { logId: NO_ID, incarnation: 0 });
  const seen = { kind: 'logId' as const, memberId: B, logId: LOG, incarnation: 2 };
  await command(bench, seen);
  t.match(of(B), { logId: LOG, incarnation: 2 });
  await command(bench, { ...seen, logId: '00000000000000f2', incarnation: 9 });
  t.match(of(B), { logId: LOG, incarnation: 2 }, 'another log never becomes the known one');
  await command(bench, { ...seen, incarnation: 1 });
  t.match(of(B), { incarnation: 2 });
  await command(bench, { ...seen, incarnation: 3 });
  t.match(of(B), { incarnation: 3 });
  await command(bench, { ...seen, memberId: D });
  t.equal(of(D), undefined, 'being seen adds no member');
  await bench.store.close();
  const again = await open(bench.engine.fork());
  t.match(again.store.members().members.get(B), { logId: LOG, incarnation: 3 });
});

t.test('an update of an address never changes a role (R58)', async (t) => {
  const bench = await open();
  await change(bench, conf([A, B, C], [D]), [NEW]);
  await command(bench, { kind: 'memberMove', memberId: D, address: 'elsewhere:9' });
  await bench.store.close();
  const again = await open(bench.engine.fork());
  t.match(again.store.members().members.get(D), { name: 'replica-4', address: 'elsewhere:9' });
  t.same(again.store.applied().confState, conf([A, B, C], [D]), 'still a learner, also restarted');
});
