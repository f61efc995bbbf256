/**
 * Invalid messages from peers must not stop a member (R93). Random, well-typed messages of every
 * kind are stepped into members in random states. The assertions that may still fire are listed;
 * each means that either the peer or the member itself has lost durable state.
 */
import t from 'tap';
import { InvariantError } from '../../base/assert';
import type { Random } from '../../base/ports/random';
import {
  CoreNetwork,
  type CoreMember,
  entry,
  marksOf,
  memberId,
  memberIds,
  ofKind,
  testRandom,
} from '../test-support';
import { MESSAGE_KINDS, type Message, type MessageKind } from './message';
import { isPlausible } from './plausible';
import { simpleConfState, type ConfState, type Index, type MemberId } from './types';

const IDS = memberIds(3) as [MemberId, MemberId, MemberId];
const [ONE, TWO] = IDS;
const STRANGER = memberId(9);
const TIMING = { heartbeatTicks: 2, electionTimeoutTicks: 10, snapshotRetryTicks: 20 };

/** The assertions that a single message may still trigger; see plausible.ts. */
const STOPS = [/\(R13\)/, /\(R24\)/, /\(R23\)/];

/** A small or boundary value. */
function number(random: Random): number {
  return random.pick([0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 20, 2 ** 31, 2 ** 48, 2 ** 53 - 1]);
}

function confState(random: Random): ConfState {
  const ids = (): MemberId[] => [...IDS, STRANGER, memberId(8)].filter(() => random.unit() < 0.4);
  return {
    voters: ids(),
    votersOutgoing: ids(),
    learners: ids(),
    learnersNext: ids(),
    autoLeave: random.unit() < 0.5,
  };
}

function result(random: Random): unknown {
  const first = number(random);
  const second = number(random);
  const third = number(random);
  return random.pick([
    { kind: 'accepted', matchIndex: first },
    { kind: 'rejected', prevIndex: first, hintIndex: second, hintTerm: third },
    { kind: 'stale' },
  ]);
}

/** A message with all the fields of its kind (and those of the others). */
function nonsense(random: Random, to: CoreMember): Message {
  const kind: MessageKind = random.pick(MESSAGE_KINDS);
  const { term, lastIndex } = to.node.status();
  const prevIndex = random.pick([number(random), random.below(lastIndex + 1)]);
  const count = random.below(4);
  const entries = Array.from({ length: count }, (_, place) =>
    entry(prevIndex + 1 + place, random.pick([number(random), term])),
  );
  const message: unknown = {
    kind,
    from: random.pick([...IDS, STRANGER]),
    to: to.id,
    term: random.pick([
      term,
      term,
      term,
      term + 1,
      term + 2,
      Math.max(0, term - 1),
      number(random),
    ]),
    lastIndex: number(random),
    lastTerm: number(random),
    isTransfer: random.unit() < 0.5,
    isGranted: random.unit() < 0.5,
    isInstalled: random.unit() < 0.5,
    isCampaigning: random.unit() < 0.5,
    prevIndex,
    prevTerm: random.pick([number(random), to.node.termAt(prevIndex as Index) ?? 0]),
    entries,
    commitIndex: number(random),
    commitTerm: number(random),
    result: result(random),
    readBatch: number(random),
    meta: { index: number(random), term: number(random), confState: confState(random) },
    index: number(random),
    key: {
      memberId: random.pick([...IDS, STRANGER]),
      incarnation: number(random),
      counter: number(random),
    },
    proposals: [
      { kind: random.pick(['normal', 'confChange']), data: random.pick([[], [7, 7]]) },
    ].map(({ kind: proposal, data }) => ({ kind: proposal, data: Uint8Array.from(data) })),
  };
  return message as Message;
}

/** A cluster after a few random events. */
function somewhere(random: Random, seed: string): CoreNetwork {
  const network = new CoreNetwork({ ids: IDS, settings: TIMING, seed });
  const steps = random.below(8);
  for (let step = 0; step < steps; step++) {
    const id = random.pick(IDS);
    const what = random.below(6);
    if (what === 0) network.isolate(id);
    else if (what === 1) network.heal();
    else if (what === 2) network.member(id).release(1);
    else if (what === 3) network.propose(id, `${step}`);
    else network.tickAll(random.below(25));
  }
  return network;
}

t.test('a random message stops a member only if it implies lost state (R93)', (t) => {
  const stopped = new Map<string, number>();
  let steps = 0;
  let dropped = 0;
  for (let seed = 0; seed < 1_500; seed++) {
    const random = testRandom(`nonsense ${seed}`);
    const network = somewhere(random, `${seed}`);
    const member = network.member(random.pick(IDS));
    for (let count = 0; count < 6; count++) {
      const message = nonsense(random, member);
      steps += 1;
      try {
        if (!isPlausible(message)) dropped += 1;
        member.node.step(message);
        // A snapshot is complete before it is stepped, and these never were.
        if (message.kind === 'installSnapshot') break;
        network.drive(member);
        member.node.tick();
      } catch (error) {
        const text = error instanceof InvariantError ? error.message : String(error);
        const known = STOPS.find((pattern) => pattern.test(text));
        if (known === undefined) t.fail(`seed ${seed}: ${text}: ${JSON.stringify(message)}`);
        else stopped.set(known.source, (stopped.get(known.source) ?? 0) + 1);
        break;
      }
    }
  }
  t.comment({ steps, dropped, stopped: Object.fromEntries(stopped) });
  t.ok(steps - dropped > 2_000, 'much of it is looked at');
  t.ok(stopped.size >= 2, 'broken promises are told');
  t.end();
});

t.test('a read batch number that was never sent confirms nothing (R81, R93)', (t) => {
  const network = new CoreNetwork({ ids: IDS, settings: TIMING });
  network.campaign(ONE);
  network.tickAll(3);
  network.isolate(ONE);
  network.read(ONE);
  network.run();
  const [beat] = network.sent.filter(ofKind('heartbeat', { to: TWO })).slice(-1);
  const answer: Message = {
    kind: 'heartbeatResponse',
    from: TWO,
    to: ONE,
    term: beat!.term,
    readBatch: 99,
  };
  const marks = marksOf(() => network.stepInto(answer));
  network.run();
  t.ok(marks.has('read acknowledgement of a number never sent'));
  t.strictSame(network.reads.get(ONE), []);
  network.stepInto({ ...answer, readBatch: 1 });
  network.run();
  t.match(network.reads.get(ONE), [{ kind: 'confirmed' }]);
  t.end();
});

t.test('an implausible message is dropped without adopting its term (R93)', (t) => {
  const network = new CoreNetwork({ ids: IDS, settings: TIMING });
  network.campaign(ONE);
  network.tickAll(3);
  const append = network.sent.find(ofKind('appendEntries', { to: TWO }))!;
  const heartbeat = network.sent.find(ofKind('heartbeat', { to: TWO }))!;
  const bad = { confState: simpleConfState([]), index: 5, term: 7 };
  const rows: readonly (readonly [string, object])[] = [
    ['of itself', { ...heartbeat, from: TWO, term: 7 }],
    ['a term beyond all elections', { ...heartbeat, term: 2 ** 53 - 1 }],
    ['entries later than their leader', { ...append, term: 7, entries: [entry(1, 8)] }],
    ['terms that fall', { ...append, term: 7, entries: [entry(1, 3), entry(2, 2)] }],
    ['an entry before the first', { ...append, term: 7, prevIndex: 0, prevTerm: 3 }],
    ['a snapshot for nobody', { ...heartbeat, kind: 'installSnapshot', term: 7, meta: bad }],
    ['a log of a later term', { kind: 'requestVote', from: ONE, to: TWO, term: 7, lastTerm: 7 }],
  ];
  for (const [name, message] of rows) {
    const marks = marksOf(() => network.stepInto(message as Message));
    t.ok(marks.has('implausible message dropped'), name);
    t.match(network.status(TWO), { term: 1, lastIndex: 1 }, name);
  }
  t.end();
});
