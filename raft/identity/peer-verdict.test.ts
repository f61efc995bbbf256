/** When peers stop a member (R66). `lost-directory.test.ts` has the cases on real sockets. */
import t from 'tap';
import { delay } from '../../base/ports/clock';
import type { Link, LinkHandler } from '../../base/ports/network';
import { Simulator } from '../../base/test-support/simulator';
import { EmbeddedCluster } from '../test-support/embedded-cluster';
import { RAFT_PROFILES } from '..';
import { CLOSE_CODES } from '../transport/hello';
import { checkWithPeers } from './peer-verdict';
import { WatchedNetwork } from './watched-network';

/** A member on simulated time, whose known peers answer at once. */
function judged(facts: { term: number; voters: number; hasData?: boolean; isIdNew?: boolean }) {
  const simulator = new Simulator('verdict');
  const process = simulator.process('a');
  let dialled: LinkHandler | undefined;
  const network = new WatchedNetwork({
    listen: () => Promise.reject(new Error('unused')),
    dial: (_address, _protocol, handler) => {
      dialled = handler;
      return {} as Link;
    },
  });
  const files = new Map<string, string>();
  const { refused } = checkWithPeers({
    directory: '/data',
    writeFile: (name, text) => void files.set(name, text),
    network,
    clock: process.clock,
    settings: RAFT_PROFILES.default,
    ended: new Promise(() => undefined),
    term: () => facts.term,
    voterCount: () => facts.voters,
    isVoterAt: (address) => address !== 'learner',
    hasData: () => facts.hasData ?? false,
    isIdNew: facts.isIdNew,
    rejectedText: () => '',
  });
  const pass = (ms: number) =>
    simulator.runUntilSettled(Promise.race([refused, delay(process.clock, ms)]));
  const reject = (address: string, code: number = CLOSE_CODES.otherLog) => {
    const ignore = () => undefined;
    network.dial(address, 'raft', { onFrame: ignore, onClose: ignore, onDrain: ignore });
    dialled?.onClose({ code, message: 'log ID mismatch' });
  };
  return {
    files,
    network,
    reject,
    stopsWithin: async (ms: number) => (await pass(ms)) instanceof Error,
  };
}

t.test('new founders that have elected a leader still listen for a later member', async (t) => {
  const facts = { term: 0, voters: 2 };
  const { files, reject, stopsWithin } = judged(facts);
  facts.term = 1;
  t.notOk(await stopsWithin(500));
  reject('c');
  t.ok(await stopsWithin(1));
  t.match(files.get('rejected'), /delete .*rejected.*log ID mismatch/);
});

t.test('a caller of another cluster stops an empty sole voter, for this start', async (t) => {
  const { files, network, stopsWithin } = judged({ term: 1, voters: 1 });
  t.notOk(await stopsWithin(500));
  network.foreignCaller = 'b';
  t.ok(await stopsWithin(500));
  t.notOk(files.has('rejected'));
});

t.test('a member with a log stops only if a majority rejects it', async (t) => {
  const facts = { term: 1, voters: 1, hasData: true };
  const { reject, stopsWithin } = judged(facts);
  reject('b');
  // It has replayed its log.
  facts.voters = 3;
  t.notOk(await stopsWithin(5_000));
  reject('c');
  t.ok(await stopsWithin(1));
});

t.test('founders without data listen at a later start too, and save nothing', async (t) => {
  const facts = { term: 1, voters: 3, hasData: false };
  const { files, reject, stopsWithin } = judged(facts);
  reject('c');
  t.notOk(await stopsWithin(500), 'its log may have data');
  t.ok(await stopsWithin(500));
  t.notOk(files.has('rejected'));
});

t.test('one peer stops an old copy for good', async (t) => {
  const { files, reject, stopsWithin } = judged({ term: 1, voters: 3, hasData: true });
  reject('b', CLOSE_CODES.oldIncarnation);
  t.ok(await stopsWithin(1));
  t.ok(files.has('rejected'));
});

t.test('only voters that still reject a member count against it', async (t) => {
  const { reject, stopsWithin } = judged({ term: 1, voters: 3, hasData: true });
  await stopsWithin(1);
  reject('b');
  reject('learner');
  reject('b', CLOSE_CODES.helloTimeout);
  reject('c');
  t.notOk(await stopsWithin(5_000));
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

t.test('a caller from another founding stops only a member without data (S69)', async (t) => {
  for (const hasData of [true, false]) {
    const { network, stopsWithin } = judged({ term: 1, voters: 1, hasData });
    t.notOk(await stopsWithin(5_000));
    network.hasMetOtherFounding = true;
    network.onRejection();
    t.equal(await stopsWithin(1), !hasData);
  }
});

t.test('another cluster at its peers stops only a member that may have the wrong ID', async (t) => {
  const stops = async (
    facts: { voters: number; isIdNew?: boolean },
    at: string,
    hasData = true,
  ) => {
    const { reject, stopsWithin } = judged({ ...facts, term: 1, hasData });
    for (const address of at) reject(address, CLOSE_CODES.cluster);
    return stopsWithin(5_000);
  };
  t.ok(await stops({ voters: 3, isIdNew: true }, 'bc'));
  t.notOk(await stops({ voters: 3, isIdNew: true }, 'b'), 'the rest is a quorum');
  t.notOk(await stops({ voters: 3, isIdNew: false }, 'bc'));
  t.ok(await stops({ voters: 3, isIdNew: false }, 'b', false));
  t.ok(await stops({ voters: 1, isIdNew: false }, 'b'));
  t.notOk(await stops({ voters: 1 }, 'b'), 'its ID follows from a name');
});
