/** The first election after startup, which does not wait for an election timeout. */
import t from 'tap';
import { CoreNetwork, memberIds } from '../test-support';
import { RAFT_UP } from './config';
import type { MemberId } from './types';

const [ONE, TWO, THREE] = memberIds(3) as [MemberId, MemberId, MemberId];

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

t.test('with leases a restarted member keeps its promise not to vote (R84)', (t) => {
  const settings = { ...RAFT_UP, readMode: 'lease' as const };
  const network = new CoreNetwork({ ids: memberIds(3), settings });
  network.tickUntil(() => network.leaderId !== undefined);
  for (const id of memberIds(3)) network.crash(id);
  for (const id of memberIds(3)) network.restart(id);
  const before = network.sent.length;
  for (const id of memberIds(3)) network.tick(id, RAFT_UP.electionTimeoutTicks - 1);
  t.equal(network.sent.length, before, 'nobody stands, as its own vote would break it');
  t.end();
});
