/**
 * Lease reads in the core (Raft §6.4.1; R84), including their interplay with transfers (R12). The
 * last test checks the main property: with drifting and stalling clocks, a lease is never stale.
 */
import t from 'tap';
import type { Random } from '../../base/ports/random';
import { CoreNetwork, marksOf, memberIds, ofKind, testRandom } from '../test-support';
import { leaseTicks } from './config';
import type { Message, RequestVote } from './message';
import type { Index, MemberId, Term } from './types';

const [ONE, TWO, THREE] = memberIds(3) as [MemberId, MemberId, MemberId];
const TIMING = { heartbeatTicks: 2, electionTimeoutTicks: 20 };
const LEASE = leaseTicks(TIMING);

/** ONE leads and has its lease. */
function leading(): CoreNetwork {
  const settings = { ...TIMING, readMode: 'lease' as const };
  const network = new CoreNetwork({ ids: memberIds(3), settings });
  network.campaign(ONE);
  network.tickAll(TIMING.heartbeatTicks);
  return network;
}

function leaseOf(network: CoreNetwork, id = ONE) {
  return network.member(id).node.lease();
}

function voteFor(candidate: MemberId, to: MemberId, term: number, isTransfer = false): RequestVote {
  return {
    kind: 'requestVote',
    from: candidate,
    to,
    term: term as Term,
    lastIndex: 99 as Index,
    lastTerm: (term - 1) as Term,
    isTransfer,
    commitIndex: 0 as Index,
    commitTerm: 0 as Term,
  };
}

function isVoteGiven(network: CoreNetwork, message: RequestVote): boolean {
  const before = network.sent.length;
  network.stepInto(message);
  network.drive(network.member(message.to));
  return network.sent
    .slice(before)
    .some((answer) => answer.kind === 'requestVoteResponse' && answer.isGranted);
}

t.test('without the setting there is no lease (R84)', (t) => {
  const network = new CoreNetwork({ ids: memberIds(3), settings: TIMING });
  network.campaign(ONE);
  network.tickAll(10);
  t.equal(leaseOf(network), undefined);
  t.equal(
    network.sent
      .filter(ofKind('heartbeat'))
      .every((beat) => 'readBatch' in beat && beat.readBatch === 0),
    true,
    'and heartbeats carry no numbers for it',
  );
  t.end();
});

t.test('a heartbeat that a quorum acknowledges gives a lease from its send time (R84)', (t) => {
  const network = leading();
  t.strictSame(leaseOf(network), { index: 1, sinceTick: 2 });
  t.equal(leaseOf(network, TWO), undefined, 'to the leader only');
  const held = network.hold(ofKind('heartbeatResponse'));
  network.tickAll(TIMING.heartbeatTicks);
  const [late] = held;
  network.tickAll(3);
  network.stepInto(late!);
  t.match(leaseOf(network), { sinceTick: 4 }, 'the answer was late, the promise is not');
  network.propose(ONE, 'a');
  t.match(leaseOf(network), { index: 2 });
  t.end();
});

t.test('a lease ends before the followers may vote (R84)', (t) => {
  t.ok(LEASE < TIMING.electionTimeoutTicks / 2, 'half may be ticks that were made up');
  const network = leading();
  network.isolate(ONE);
  let ticks = 0;
  for (; leaseOf(network) !== undefined; ticks++) network.tickAll();
  t.equal(ticks, LEASE);
  network.tickUntil(() => network.leaderId !== ONE);
  t.equal(leaseOf(network), undefined);
  t.end();
});

t.test('one responding follower out of three members sustains the lease (R84)', (t) => {
  const network = leading();
  network.isolate(THREE);
  network.tickAll(LEASE + 5);
  t.ok(leaseOf(network));
  network.isolate(TWO);
  network.tickAll(LEASE + TIMING.heartbeatTicks);
  t.equal(leaseOf(network), undefined);
  t.end();
});

t.test('no lease before an entry of the current term is committed (R80, R84)', (t) => {
  const settings = { ...TIMING, readMode: 'lease' as const };
  const network = new CoreNetwork({ ids: memberIds(3), settings });
  network.drop(ofKind('appendEntriesResponse'));
  network.campaign(ONE);
  network.tickAll(5);
  t.equal(leaseOf(network), undefined);
  network.heal();
  network.tickAll(5);
  t.ok(leaseOf(network));
  t.end();
});

t.test('a member with recent leader contact grants no vote, in any term (R84)', (t) => {
  const network = leading();
  t.notOk(isVoteGiven(network, voteFor(THREE, TWO, 2)), 'it hears its leader (R6)');
  // A stray late response moves it to another term, in which it knows no leader.
  network.stepInto({
    kind: 'requestVoteResponse',
    from: THREE,
    to: TWO,
    term: 5 as Term,
    isGranted: false,
    commitIndex: 0 as Index,
    commitTerm: 0 as Term,
  });
  t.match(network.status(TWO), { term: 5, leaderId: undefined });
  const marks = marksOf(() => {
    t.notOk(isVoteGiven(network, voteFor(THREE, TWO, 5)), 'in that term');
    t.notOk(isVoteGiven(network, voteFor(THREE, TWO, 6)), 'in a later one');
  });
  t.ok(marks.has('vote refused by a promise'));
  network.isolate(TWO);
  for (let tick = 0; tick < TIMING.electionTimeoutTicks - 1; tick++)
    network.member(TWO).node.tick();
  t.notOk(isVoteGiven(network, voteFor(THREE, TWO, 6)), 'a tick before the end');
  network.member(TWO).node.tick();
  t.ok(isVoteGiven(network, voteFor(THREE, TWO, 7)), 'the promise has an end');
  t.end();
});

t.test('a restart does not end the promise not to vote (R84)', (t) => {
  const network = leading();
  network.isolate(TWO);
  network.crash(TWO);
  network.restart(TWO);
  t.notOk(isVoteGiven(network, voteFor(THREE, TWO, 2)));
  t.ok(
    isVoteGiven(network, voteFor(THREE, TWO, 2, true)),
    'the leader itself may wish for it (R12)',
  );
  t.end();
});

t.test('the lease is given up before timeoutNow, for the rest of the term (R12, R84)', (t) => {
  const network = leading();
  network.drop(ofKind(['timeoutNow', 'timeoutNowResponse']));
  network.isolate(THREE);
  network.member(ONE).node.transferLeadership(THREE);
  network.run();
  t.ok(leaseOf(network) === undefined || !network.sent.some(ofKind('timeoutNow')));
  network.tickAll(TIMING.electionTimeoutTicks + 2);
  t.equal(network.status(ONE).role, 'leader', 'the transfer failed');
  const wasTold = network.sent.some(ofKind('timeoutNow'));
  t.equal(leaseOf(network) === undefined, wasTold);
  network.heal();
  network.drop(ofKind('timeoutNow'));
  network.tickAll(5);
  network.member(ONE).node.transferLeadership(THREE);
  network.tickAll(TIMING.electionTimeoutTicks + 2);
  t.ok(network.sent.some(ofKind('timeoutNow')));
  network.tickAll(10);
  t.equal(network.status(ONE).role, 'leader');
  t.equal(leaseOf(network), undefined, 'a vote that it asked for may still be on its way');
  t.end();
});

t.test('a sole voter has its lease by itself (R86)', (t) => {
  const settings = { ...TIMING, readMode: 'lease' as const };
  const network = new CoreNetwork({ ids: [ONE], settings });
  network.tickAll(10);
  t.match(leaseOf(network), { index: 1 as Index });
  t.end();
});

/** A cluster with simulated time: ticks drift and stall, and messages are delayed. */
class TimedCluster {
  readonly #network: CoreNetwork;
  readonly #random: Random;
  readonly #ids: readonly MemberId[];
  #now = 0;
  /** By member: when each of its ticks was given, since its last start. */
  readonly #tickTimes = new Map<MemberId, number[]>();
  /** By member: ticks it owes, as its timer is late. */
  readonly #owed = new Map<MemberId, number>();
  #onWay: { readonly at: number; readonly message: Message }[] = [];
  leases = 0;
  elections = 0;

  constructor(seed: string) {
    this.#random = testRandom(seed);
    this.#ids = memberIds(this.#random.pick([3, 5]));
    const settings = {
      ...TIMING,
      readMode: 'lease' as const,
      isPreVoteOn: this.#random.unit() < 0.5,
      isFirstCampaignAtOnce: this.#random.unit() < 0.5,
    };
    this.#network = new CoreNetwork({ ids: this.#ids, settings, seed });
    for (const id of this.#ids) this.#tickTimes.set(id, [0]);
  }

  run(steps: number): void {
    let leader: MemberId | undefined;
    for (this.#now = 1; this.#now <= steps; this.#now++) {
      this.#faults();
      for (const id of this.#ids) this.#tick(id);
      this.#deliver();
      for (const id of this.#ids) this.#check(id);
      const next = this.#network.leaderId;
      if (next !== undefined && next !== leader) this.elections += 1;
      leader = next;
    }
  }

  #faults(): void {
    const network = this.#network;
    const member = network.member(this.#random.pick(this.#ids));
    const chance = this.#random.unit();
    if (chance < 0.01) network.isolate(member.id);
    else if (chance < 0.03) network.heal();
    else if (chance < 0.04 && member.isUp) member.crash({ writesKept: 1 });
    else if (chance < 0.1 && !member.isUp) {
      member.start();
      this.#tickTimes.set(member.id, [this.#now]);
      this.#owed.set(member.id, 0);
    } else if (chance < 0.12 && member.isUp) member.node.transferLeadership();
  }

  /** A clock may be a tenth too fast; a late timer makes up half an election timeout at most. */
  #tick(id: MemberId): void {
    const member = this.#network.member(id);
    if (!member.isUp) return;
    const owed = (this.#owed.get(id) ?? 0) + (this.#random.unit() < 0.08 ? 2 : 1);
    if (this.#random.unit() < 0.1) {
      this.#owed.set(id, Math.min(owed, TIMING.electionTimeoutTicks / 2));
      return;
    }
    this.#owed.set(id, 0);
    for (let tick = 0; tick < owed; tick++) {
      member.node.tick();
      this.#tickTimes.get(id)?.push(this.#now);
    }
  }

  #deliver(): void {
    for (const id of this.#ids) {
      const member = this.#network.member(id);
      if (member.isUp) while (this.#network.drive(member));
    }
    for (const message of this.#network.inFlight.splice(0)) {
      if (this.#random.unit() < 0.05) continue;
      this.#onWay.push({ at: this.#now + this.#random.below(4), message });
    }
    const due = this.#onWay.filter(({ at }) => at <= this.#now);
    this.#onWay = this.#onWay.filter(({ at }) => at > this.#now);
    for (const { message } of due) this.#network.deliver(message);
  }

  /** What a node does: compares the time of the lease's tick with the time now. */
  #check(id: MemberId): void {
    const member = this.#network.member(id);
    const lease = member.isUp ? member.node.lease() : undefined;
    if (lease === undefined) return;
    const since = this.#tickTimes.get(id)?.[lease.sinceTick];
    if (since === undefined || this.#now - since >= LEASE) return;
    this.leases += 1;
    const { term } = member.node.status();
    for (const other of this.#ids) {
      if (!this.#network.member(other).isUp) continue;
      const status = this.#network.status(other);
      if (status.role === 'leader' && status.term > term) {
        throw new Error(`Two may answer at ${this.#now}: ${id} in ${term}, ${other} after it`);
      }
    }
  }
}

t.test('no lease outlives its leadership, under clock drift and message delay (R84)', (t) => {
  let leases = 0;
  let elections = 0;
  for (let seed = 0; seed < 60; seed++) {
    const cluster = new TimedCluster(`lease ${seed}`);
    try {
      cluster.run(1_000);
    } catch (error) {
      t.error(error, `seed ${seed}`);
    }
    leases += cluster.leases;
    elections += cluster.elections;
  }
  t.comment(`${leases} leases checked, ${elections} elections`);
  t.ok(leases > 10_000 && elections > 200, 'both happen often');
  t.end();
});
