/** A member's ReadIndex requests, on cores whose messages the test delivers or loses. */
import t from 'tap';
import type { MemberId } from '../core';
import { CoreNetwork, memberIds } from '../test-support';
import { PendingReads } from './reads';

const [ONE, TWO] = memberIds(3) as [MemberId, MemberId];
const REPEAT_TICKS = 5;

/** TWO follows ONE, and reads. */
function follower() {
  const network = new CoreNetwork({ ids: memberIds(3) });
  network.campaign(ONE);
  const leader = network.member(ONE).node;
  const core = network.member(TWO).node;
  const reads = new PendingReads(core, REPEAT_TICKS);
  const requests = () => core.ready().messages.filter(({ kind }) => kind === 'readIndex');
  const answer = (sent: ReturnType<typeof requests>): void => {
    for (const message of sent) leader.step(message);
    for (const message of leader.ready().messages) if (message.to === TWO) core.step(message);
    for (const state of core.ready().readStates) reads.settle(state);
  };
  const ask = () => {
    const index = reads.add();
    reads.ask();
    return index;
  };
  return { reads, requests, answer, ask };
}

t.test('the reads of a turn share a request, and no later read does (R82)', async (t) => {
  const { reads, requests, answer, ask } = follower();
  const first = [reads.add(), ask()];
  const sent = requests();
  t.equal(sent.length, 1);
  const later = ask();
  const sentLater = requests();
  answer(sent);
  t.same(await Promise.all(first), [1, 1]);
  t.equal(await Promise.race([later, Promise.resolve('waits')]), 'waits');
  answer(sentLater);
  t.equal(await later, 1);
});

t.test('lost requests are repeated as one (R82)', async (t) => {
  const { reads, requests, answer, ask } = follower();
  const lost = [ask(), ask()];
  requests();
  for (let tick = 1; tick < REPEAT_TICKS; tick++) reads.tick();
  t.same(requests(), []);
  reads.tick();
  const repeated = requests();
  t.equal(repeated.length, 1);
  answer(repeated);
  t.same(await Promise.all(lost), [1, 1]);
  for (let tick = 0; tick < REPEAT_TICKS; tick++) reads.tick();
  t.same(requests(), [], 'nothing is pending');
});
