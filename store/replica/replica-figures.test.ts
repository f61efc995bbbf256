/** The metrics that replicas report, in virtual time. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { Revision } from '../kv';
import { SimReplicas } from '../test-support/sim-replicas';
import type { ReplicaFigures } from './replica-figures';

t.test('figures follow leaders, watches, compaction and writes that fail', async (t) => {
  const sim = new SimReplicas('figures', 3);
  const { simulator } = sim;
  await sim.startAll();
  const leader = await sim.leader();
  const others = sim.members.filter((member) => member !== leader);
  const figures = (member = leader): ReplicaFigures => {
    if (member.replica === undefined) throw new Error(`${member.name} does not run`);
    return member.replica.figures();
  };
  t.match(figures(), { hasLeader: true, isLeader: true, isLearner: false, disk: 'ok' });
  t.match(figures(others[0]), { hasLeader: true, isLeader: false, hasState: true });
  t.equal(figures().leaderChanges, 1);

  const { kv } = sim.client([leader.address]);
  const put = (key: string) => kv.optimisticPut(utf8(key), utf8('v'), 0 as Revision);
  for (const key of ['a', 'b']) await simulator.runUntilSettled(put(key));
  const watch = kv.watch({ start: utf8('a'), end: undefined });
  await simulator.runUntilSettled(watch.requestProgress());
  await simulator.runUntilSettled(kv.compact(2 as Revision));
  t.match(figures(), { revision: 3, compactRevision: 2, watchers: 1 });
  t.match(figures(), { keys: 2, quotaBytes: 2 ** 31 });
  t.match(figures(), { proposalsPending: 0, proposalsFailed: 0, slowWatchers: 0 });
  await t.rejects(simulator.runUntilSettled(kv.compact(2 as Revision)));
  const answers = figures().answers.map(
    ({ kind, outcome, count }) => `${kind} ${outcome} ${count}`,
  );
  t.same(answers, [
    'openSession ok 1',
    'optimisticPut ok 2',
    'compact ok 1',
    'compact STORE_COMPACTED 1',
  ]);

  for (const member of others) sim.kill(member);
  const lost = put('c').then(
    () => 'written',
    () => 'failed',
  );
  await simulator.runFor(50);
  t.equal(figures().proposalsPending, 1);
  t.equal(await simulator.runUntilSettled(lost, 60_000), 'failed');
  // The client has repeated it once, and that attempt has a deadline of its own.
  await simulator.runUntil('nothing is pending', () => figures().proposalsPending === 0);
  t.match(figures(), { hasLeader: false, proposalsFailed: 2 });
  t.same(sim.failures, []);
});
