/** When members campaign and send heartbeats. */
import t from 'tap';
import { CoreNetwork, memberId, memberIds } from '../test-support';
import { elected, ELECTION_TICKS } from '../test-support/clusters';
import { RAFT_UP } from './config';

// Quiet heartbeats, and campaigns after a closed connection.

const ONE = memberId(1);
const TWO = memberId(2);
const THREE = memberId(3);
const PACED = { quietHeartbeatTicks: 25 };

/** Counts the heartbeats to one follower while `run` runs. */
function heartbeats(network: CoreNetwork, run: () => void): number {
  let count = 0;
  network.drop(({ kind, to }) => {
    if (kind === 'heartbeat' && to === TWO) count += 1;
    return false;
  });
  run();
  return count;
}

t.test('heartbeats slow down at rest (R15)', (t) => {
  const network = elected(3, PACED);
  network.tickAll(10);
  t.equal(
    heartbeats(network, () => network.tickAll(300)),
    12,
  );
  t.match(network.status(ONE), { role: 'leader', term: 1 });
  t.end();
});

t.test('acknowledged appends replace heartbeats, lost ones do not (R15, R29)', (t) => {
  const network = elected(3, PACED);
  const write = (): void => {
    for (let i = 0; i < 60; i++) {
      network.propose(ONE, 'x');
      network.tickAll();
    }
  };
  t.equal(heartbeats(network, write), 0);
  network.drop(({ kind, to }) => kind === 'appendEntries' && to === TWO);
  t.ok(heartbeats(network, write) >= 19);
  t.end();
});

t.test('a follower that ignores `isQuiet` keeps getting heartbeats in time (R15)', (t) => {
  const network = elected(3, PACED);
  const held = network.hold((each) => each.to === TWO && 'isQuiet' in each);
  const preVotes = network.hold(({ kind }) => kind === 'preVote');
  let count = 0;
  for (let i = 0; i < 300; i++) {
    network.tickAll();
    for (const message of held.splice(0)) {
      if (message.kind === 'heartbeat') network.stepInto({ ...message, isQuiet: false });
      count += 1;
    }
    network.run();
  }
  t.equal(count, 100);
  t.same(preVotes, []);
  t.end();
});

t.test('a quiet leader without a quorum steps down (R15)', (t) => {
  const network = elected(3, PACED);
  network.tickAll(100);
  network.isolate(ONE);
  network.tick(ONE, 2 * PACED.quietHeartbeatTicks + 2 * ELECTION_TICKS);
  t.not(network.status(ONE).role, 'leader');
  t.end();
});

t.test('after a disconnect the best log wins without a tick, in any order (R14)', (t) => {
  for (const order of [
    [TWO, THREE],
    [THREE, TWO],
  ]) {
    for (const isSimultaneous of [true, false]) {
      for (const winner of [TWO, THREE]) {
        const network = elected(3);
        if (winner === THREE) network.cut(ONE, TWO);
        network.propose(ONE, 'x');
        network.crash(ONE);
        for (const id of order) {
          network.member(id).node.reportDisconnected(ONE);
          if (!isSimultaneous) network.run();
        }
        network.run();
        t.match(network.status(winner), { role: 'leader', term: 2 });
      }
    }
  }
  t.end();
});

t.test('a disconnect does not depose a leader with a quorum (R14)', (t) => {
  const network = elected(3);
  network.member(TWO).node.reportDisconnected(ONE);
  network.run();
  network.tickAll(3);
  t.match(network.status(TWO), { role: 'follower', leaderId: ONE, term: 1 });
  t.end();
});

t.test('losing a peer that is not the leader starts no campaign (R14)', (t) => {
  const network = elected(3);
  network.member(TWO).node.reportDisconnected(THREE);
  t.match(network.status(TWO), { role: 'follower', leaderId: ONE });
  t.end();
});

// A leader that is slow, but alive.

/** Lets time pass for the followers alone, and then for all. */
function stallLeader(network: CoreNetwork, ticks: number): void {
  for (let i = 0; i < ticks; i++) for (const id of [TWO, THREE]) network.tick(id, 1);
  network.tickAll(3);
}

t.test('a leader that was nearly too late survives a longer stall, but no hang (R11)', (t) => {
  const network = elected(3);
  stallLeader(network, 12);
  for (let i = 0; i < 3; i++) {
    network.tickAll(90 * ELECTION_TICKS);
    stallLeader(network, 2 * ELECTION_TICKS - 4);
  }
  t.match(network.status(TWO), { leaderId: ONE, term: 1 });
  stallLeader(network, 4 * ELECTION_TICKS);
  t.not(network.leaderId, ONE);
  t.end();
});

t.test('only the recent lateness of the current leader extends the timeout (R11)', (t) => {
  const waitsLongerAfter = (ticks: number, next?: (network: CoreNetwork) => void): boolean => {
    const network = elected(3);
    stallLeader(network, ticks);
    next?.(network);
    network.propose(network.leaderId!, 'x');
    network.tick(TWO, 2 * ELECTION_TICKS - 1);
    return network.status(TWO).leaderId !== undefined;
  };
  t.same(
    {
      late: waitsLongerAfter(12),
      onTime: waitsLongerAfter(6),
      longAgo: waitsLongerAfter(12, (network) => network.tickAll(100 * ELECTION_TICKS)),
      replaced: waitsLongerAfter(12, (network) => {
        network.cut(ONE, TWO);
        network.propose(ONE, 'x');
        network.crash(ONE);
        for (const id of [TWO, THREE]) network.member(id).node.reportDisconnected(ONE);
        network.run();
        t.equal(network.leaderId, THREE, 'a crash still needs no tick');
      }),
    },
    { late: true, onTime: false, longAgo: false, replaced: false },
  );
  t.end();
});

// The first election after startup, which does not wait for an election timeout.

t.test('a new or restarted cluster elects without waiting for a timeout', (t) => {
  const network = new CoreNetwork({ ids: memberIds(3), settings: RAFT_UP });
  const elect = (): number => network.tickUntil(() => network.leaderId !== undefined);
  network.crash(THREE);
  network.tickAll();
  t.equal(network.leaderId, ONE, 'the first one that is there begins');
  network.restart(THREE);
  network.propose(ONE, 'a');
  network.tickAll(RAFT_UP.heartbeatTicks);

  for (const id of memberIds(3)) network.crash(id);
  for (const id of [TWO, THREE]) network.restart(id);
  t.ok(elect() <= 4 * RAFT_UP.heartbeatTicks, 'again after a restart');
  t.equal(network.leaderId, TWO, 'or the next one, if that is not there');

  const { term } = network.status(TWO);
  network.restart(ONE);
  network.tickAll(2 * RAFT_UP.electionTimeoutTicks);
  t.same([network.leaderId, network.status(TWO).term], [TWO, term], 'who comes late follows');
  network.crash(TWO);
  const ticks = elect();
  t.ok(ticks >= RAFT_UP.electionTimeoutTicks, `who had a leader waits: ${ticks} ticks`);
  t.end();
});

t.test('a member that starts alone soon falls back to the normal campaign rate', (t) => {
  const { electionTimeoutTicks, heartbeatTicks } = RAFT_UP;
  const network = new CoreNetwork({ ids: memberIds(3), settings: RAFT_UP });
  for (const id of [TWO, THREE]) network.crash(id);
  const campaigns = (ticks: number): number => {
    const before = network.sent.length;
    network.tick(ONE, ticks);
    return network.sent.slice(before).filter(({ kind, to }) => kind === 'preVote' && to === TWO)
      .length;
  };
  t.ok(campaigns(4 * electionTimeoutTicks) > (2 * electionTimeoutTicks) / heartbeatTicks, 'often');
  const later = campaigns(100 * electionTimeoutTicks);
  t.ok(later >= 50 && later <= 100, `then once in a timeout: ${later}`);
  t.end();
});
