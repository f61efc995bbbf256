/** The member table: only apply writes it, it survives restarts, and IDs are never reused. */
import t from 'tap';
import { InvariantError } from '../../base/assert';
import { NO_ID } from '../../base/encoding/hex-id';
import type { CommandBody, OfferedMember } from '../command';
import { MemoryEngine } from '../engine';
import type { Configuration } from '../mvcc';
import type { StateEntry } from './apply/apply-outcome';
import { StateStore } from './state-store';
import { Bench, CLUSTER } from './test-support';

const [A, B, C, D] = ['0a', '0b', '0c', '0d'].map((id) => id.padStart(16, '0')) as [
  string,
  string,
  string,
  string,
];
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
  t.equal(of(D), undefined, 'nobody joins by being seen');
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
