/** When peers stop a member (R66). `lost-directory.test.ts` has the cases on real sockets. */
import t, { type Test } from 'tap';
import { delay } from '../../../base/ports/clock';
import { EmbeddedCluster, SimNetwork, Simulator } from '../../../cluster-test/sim';
import { RAFT_PROFILES } from '../../../raft';
import { hearPeers, requireNotRejected } from './peer-verdict';
import { WatchedNetwork } from './watched-network';

/** A member on simulated time, whose known peers answer at once. */
function judged(t: Test, facts: { term: number; voters: number }) {
  const simulator = new Simulator('verdict');
  const process = simulator.process('a');
  const network = new WatchedNetwork(new SimNetwork(simulator).of(process));
  const directory = t.testdir();
  const { refused } = hearPeers({
    directory,
    network,
    clock: process.clock,
    settings: RAFT_PROFILES.default,
    ended: new Promise(() => undefined),
    term: () => facts.term,
    voterCount: () => facts.voters,
    hasData: () => false,
    rejectedText: '',
  });
  const pass = (ms: number) =>
    simulator.runUntilSettled(Promise.race([refused, delay(process.clock, ms)]));
  const reject = (address: string) => {
    network.rejection = 'log ID mismatch';
    network.rejecters.add(address);
    network.onRejection();
  };
  return {
    directory,
    network,
    reject,
    stopsWithin: async (ms: number) => (await pass(ms)) instanceof Error,
  };
}

t.test('new founders that have elected a leader still listen for a later member', async (t) => {
  const facts = { term: 0, voters: 2 };
  const { directory, reject, stopsWithin } = judged(t, facts);
  facts.term = 1;
  t.notOk(await stopsWithin(500));
  reject('c');
  t.ok(await stopsWithin(1));
  t.throws(() => requireNotRejected(directory), /delete .*rejected.*log ID mismatch/);
});

t.test('a caller of another cluster stops an empty sole voter, for this start', async (t) => {
  const { directory, network, stopsWithin } = judged(t, { term: 1, voters: 1 });
  t.notOk(await stopsWithin(500));
  network.foreignCaller = 'b';
  t.ok(await stopsWithin(500));
  t.doesNotThrow(() => requireNotRejected(directory));
});

t.test('a member with a log stops only if a majority rejects it', async (t) => {
  const facts = { term: 1, voters: 1 };
  const { reject, stopsWithin } = judged(t, facts);
  reject('b');
  // It has replayed its log.
  facts.voters = 3;
  t.notOk(await stopsWithin(5_000));
  reject('c');
  t.ok(await stopsWithin(1));
});

t.test('a request that waits for the peers can be aborted, or finish in stop', async (t) => {
  const cluster = await EmbeddedCluster.start('held', { a: {} });
  const { member, process, state } = cluster.life('a');
  member.obeyPeers(
    delay(process.clock, 750).then(() => undefined),
    new Promise(() => undefined),
  );
  const controller = new AbortController();
  const aborted = member.propose('aborted', { signal: controller.signal });
  const pending = member.propose('held');
  controller.abort();
  await t.rejects(aborted, { name: 'AbortError' });
  await cluster.run(delay(process.clock, 700));
  t.strictSame(state.items, ['first']);
  await cluster.run(member.stop());
  t.equal(await pending, 2);
});
