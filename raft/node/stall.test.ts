/** Members that stall or are paused serve no stale read. */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { RaftCluster } from '../test-support/raft-cluster';
import { Ticker } from './ticker';

// A member whose event loop stalls: elapsed time counts once, and it serves no stale read.

t.test('late ticks count in part, and only after pending input (R11, R92)', (t) => {
  const clock = new ManualClock(0);
  // Ticks must not depend on the wall clock.
  clock.wallMs = () => 0;
  const fireAt = (ms: number): void => {
    clock.stall(ms - clock.monotonicMs());
    clock.runNext();
  };
  const told: string[] = [];
  const stalls: number[] = [];
  const logger = { ...nullLogger, warn: () => stalls.push(clock.monotonicMs()) };
  const ticker = new Ticker({
    clock,
    tickMs: 10,
    stallMs: 250,
    logger,
    onTick: () => told.push('tick'),
    onMissed: (ticks) => told.push(`missed ${ticks}`),
  });
  fireAt(10);
  fireAt(20);
  fireAt(39);
  t.same(told.splice(0), ['tick', 'tick', 'tick'], 'a little late is in time');
  fireAt(65);
  t.same(told.splice(0), ['missed 2'], 'a late one says at once what is owed');
  t.equal(clock.nextDueMs, 65, 'and lets others go first');
  fireAt(66);
  t.same(told.splice(0), ['tick'], 'then it counts, once');
  fireAt(70);
  t.same(told.splice(0), ['tick'], 'and the next one is in time');
  t.same(stalls, []);
  fireAt(60_000);
  fireAt(60_000);
  t.same(
    told.splice(0),
    ['missed 5980', ...Array<string>(13).fill('tick')],
    'a minute counts as a quarter of an election timeout',
  );
  t.equal(stalls.length, 1, 'but worth a line');
  ticker.stop();
  t.equal(clock.pending, 0);
  t.end();
});

t.test('members that get the CPU only now and then keep their leader (R92)', async (t) => {
  const cluster = new RaftCluster('starved', 3);
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  await cluster.put(leader, 'before');
  const { term } = leader.node.leadership();
  const { simulator } = cluster;
  const lives = [...cluster.lives.values()];
  const followers = lives.filter((life) => life !== leader);
  // Turns of a few milliseconds, as on a machine that others keep busy. The leader has the fewest:
  // from one to the next is more than the longest election timeout.
  const turns = [...followers, ...followers, ...followers, leader];
  for (const { process } of lives) process.pause();
  for (let round = 0; round < 30; round++) {
    for (const { process } of turns) {
      await simulator.runFor(100);
      process.resume();
      await simulator.runFor(3);
      process.pause();
    }
  }
  for (const { process } of lives) process.resume();
  t.ok(await cluster.put(leader, 'after'));
  t.equal(leader.node.leadership().term, term);
  t.ok(leader.node.leadership().isLeader);
});

t.test('a leader that was stalled confirms a read with its quorum (R92)', async (t) => {
  const cluster = new RaftCluster('stall', 3);
  await cluster.startAll();
  const old = await cluster.untilLeader();
  await cluster.put(old, 'before');
  old.process.pause();
  const id = old.node.status().id;
  const others = [...cluster.lives.values()].filter((life) => life !== old);
  await cluster.simulator.runUntil('another member leads', () =>
    others.some(({ node }) => node.leadership().isLeader),
  );
  const next = others.find(({ node }) => node.leadership().isLeader)!;
  t.ok(await cluster.put(next, 'meanwhile'));
  const written = next.node.status().commitIndex;
  t.equal(old.node.leadership().isLeader, true, 'it does not know yet');
  // The read arrives in the turn in which it resumes, before it reads pending input.
  const read = old.node.readIndex().then(
    (index) => index,
    () => 'refused' as const,
  );
  old.process.resume();
  const answer = await cluster.simulator.runUntilSettled(read);
  t.ok(answer === 'refused' || answer >= written, `answered ${answer}, written at ${written}`);
  await cluster.simulator.runUntil('it follows', () => !old.node.leadership().isLeader);
  t.ok((await cluster.untilEqual()).includes('meanwhile'));
  t.equal(cluster.lives.get(id), old, 'it was not restarted');
});
