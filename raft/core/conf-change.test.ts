/** Membership changes as pure functions, and their encoding (R51, R53). */
import t from 'tap';
import { loadProto } from '../../base/test-support/load-proto';
import { change, memberId, memberIds } from '../test-support';
import { isJoint, LEAVE_JOINT, membersOf, nextConfState, type ConfChange } from './conf-change';
import { decodeConfChange, encodeConfChange } from './conf-change-codec';
import { simpleConfState, type ConfState, type MemberId } from './types';

const [A, B, C, D, E] = memberIds(5) as [MemberId, MemberId, MemberId, MemberId, MemberId];
const ABC = simpleConfState([A, B, C]);
const WITH_LEARNER: ConfState = { ...ABC, learners: [D] };

function after(confState: ConfState, each: ConfChange): ConfState | string {
  const next = nextConfState(confState, each);
  return next.kind === 'changed' ? next.confState : next.reason;
}

t.test('a change of one voter is simple, with any number of learners', (t) => {
  t.strictSame(after(ABC, change(['addVoter', D])), simpleConfState([A, B, C, D]));
  t.strictSame(after(ABC, change(['remove', B])), simpleConfState([A, C]));
  t.strictSame(after(WITH_LEARNER, change(['addVoter', D])), simpleConfState([A, B, C, D]));
  t.strictSame(after(ABC, change(['addLearner', D], ['addLearner', E])), {
    ...ABC,
    learners: [D, E],
  });
  t.strictSame(after(ABC, change(['addLearner', C])), {
    ...simpleConfState([A, B]),
    learners: [C],
  });
  t.strictSame(after(WITH_LEARNER, change(['remove', D], ['addVoter', E])), {
    ...simpleConfState([A, B, C, E]),
  });
  t.end();
});

t.test('a change of two voters goes through a joint configuration (Raft §4.3)', (t) => {
  const joint = after(WITH_LEARNER, change(['addVoter', D], ['remove', C])) as ConfState;
  t.strictSame(joint, {
    voters: [A, B, D],
    votersOutgoing: [A, B, C],
    learners: [],
    learnersNext: [],
    autoLeave: true,
  });
  t.ok(isJoint(joint));
  t.strictSame(membersOf(joint), [A, B, D, C]);
  t.strictSame(after(joint, LEAVE_JOINT), simpleConfState([A, B, D]));
  t.equal(after(joint, change(['addLearner', E])), 'joint', 'nothing else while joint');
  t.equal(after(ABC, LEAVE_JOINT), 'notJoint');
  t.end();
});

t.test('a voter that becomes a learner votes in the outgoing half until that is left', (t) => {
  const joint = after(WITH_LEARNER, change(['addVoter', D], ['addLearner', C])) as ConfState;
  t.strictSame(joint.learners, [], 'who votes is no learner');
  t.strictSame(joint.learnersNext, [C]);
  t.strictSame(after(joint, LEAVE_JOINT), { ...simpleConfState([A, B, D]), learners: [C] });
  t.end();
});

t.test('the transition says whether one voter goes through a joint configuration too', (t) => {
  for (const transition of ['implicit', 'explicit'] as const) {
    const joint = after(ABC, { ...change(['addVoter', D]), transition }) as ConfState;
    t.match(joint, { votersOutgoing: [A, B, C], autoLeave: transition === 'implicit' });
  }
  t.end();
});

t.test('invalid changes are rejected', (t) => {
  const nine = simpleConfState(memberIds(9));
  const learners = Array.from({ length: 9 }, (_, place) => memberId(20 + place));
  const rows: readonly (readonly [string, ConfState, ConfChange])[] = [
    ['noVoters', simpleConfState([A]), change(['remove', A])],
    ['noVoters', simpleConfState([A]), change(['addLearner', A])],
    ['memberTwice', ABC, change(['addLearner', D], ['addVoter', D])],
    ['alreadyVoter', ABC, change(['addVoter', A])],
    ['alreadyLearner', WITH_LEARNER, change(['addLearner', D])],
    ['notMember', ABC, change(['remove', D])],
    ['tooManyVoters', nine, change(['addVoter', memberId(10)])],
    ['tooManyLearners', { ...ABC, learners }, change(['addLearner', D])],
  ];
  for (const [reason, confState, each] of rows) t.equal(after(confState, each), reason);
  t.match(after(nine, change(['addVoter', memberId(10)], ['remove', A])), {
    voters: { length: 9 },
  });
  t.end();
});

t.test('the encoding follows conf-change.proto and round-trips', (t) => {
  const root = loadProto('raft/core/conf-change.proto');
  const type = root.lookupType('keelson.raft.ConfChange');
  const changes: ConfChange[] = [
    LEAVE_JOINT,
    change(
      ['addVoter', memberId(1)],
      ['addLearner', 'ffffffffffffffff' as MemberId],
      ['remove', B],
    ),
    { ...change(['remove', A]), transition: 'explicit', context: Buffer.from('record') },
  ];
  for (const each of changes) {
    const bytes = encodeConfChange(each);
    const decoded = decodeConfChange(bytes);
    t.same({ ...decoded, context: [...decoded.context] }, { ...each, context: [...each.context] });
    t.strictSame([...type.encode(type.decode(bytes)).finish()], [...bytes]);
  }
  t.end();
});

t.test('an incomplete change is rejected, not encoded as another change', (t) => {
  const cases = {
    transition: { transition: undefined },
    changes: { changes: undefined },
    kind: { changes: [{ type: 'remove', memberId: A }] },
    memberId: { changes: [{ kind: 'addLearner', id: A }] },
  };
  for (const [name, fields] of Object.entries(cases)) {
    const incomplete = { ...change(['remove', A]), ...fields } as unknown as ConfChange;
    t.throws(() => encodeConfChange(incomplete), { message: `${name} is missing` });
  }
  t.end();
});

t.test('unknown or malformed bytes throw a RangeError', (t) => {
  const good = encodeConfChange(change(['addVoter', A]));
  const bad: readonly (readonly number[])[] = [
    [...good, 0x20, 1],
    [0x08, 3],
    [0x12, 2, 0x08, 0],
    [0x12, 11, 0x08, 9, 0x11, 1, 0, 0, 0, 0, 0, 0, 0],
    [...good].slice(0, -1),
    Array.from({ length: 33 }, () => [...good]).flat(),
  ];
  for (const bytes of bad) t.throws(() => decodeConfChange(Uint8Array.from(bytes)), RangeError);
  t.end();
});
