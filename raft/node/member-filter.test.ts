/** Which messages from a frame reach the core. */
import t from 'tap';
import { simpleConfState, type Index, type MemberId, type Message, type Term } from '../core';
import { MemberFilter } from './member-filter';

const [self, member, stranger] = ['a1', 'a2', 'a3'].map(
  (end) => `00000000000000${end}` as MemberId,
) as [MemberId, MemberId, MemberId];
const confState = simpleConfState([self, member]);
const index = 5 as Index;
const term = 1 as Term;

t.test('a non-member may request votes and lead, and nothing else (R9, R55)', (t) => {
  const filter = new MemberFilter();
  const key = { memberId: member, incarnation: 1, counter: 1 };
  const asked = { lastIndex: index, lastTerm: term, commitIndex: index, commitTerm: term };
  const append = { prevIndex: index, prevTerm: term, entries: [], commitIndex: index };
  const row = (from: MemberId, isTaken: boolean): void => {
    const header = { from, to: self, term };
    const always: Message[] = [
      { ...header, ...asked, kind: 'preVote' },
      { ...header, ...asked, kind: 'requestVote', isTransfer: false },
      { ...header, ...append, kind: 'appendEntries' },
      { ...header, kind: 'heartbeat', commitIndex: index, readBatch: 0 },
    ];
    const membersOnly: Message[] = [
      { ...header, kind: 'propose', proposals: [] },
      { ...header, kind: 'readIndex', key },
      { ...header, kind: 'timeoutNow' },
      { ...header, kind: 'heartbeatResponse', readBatch: 0 },
      { ...header, kind: 'installSnapshotResponse', index, isInstalled: true },
    ];
    for (const message of always) t.ok(filter.admits(message, confState), message.kind);
    for (const message of membersOnly) {
      t.equal(filter.admits(message, confState), isTaken, `${message.kind} of ${from}`);
    }
  };
  row(member, true);
  row(stranger, false);
  t.ok(
    filter.admits(
      { kind: 'timeoutNow', from: stranger, to: self, term },
      simpleConfState([self, stranger]),
    ),
    'once the change is applied it counts',
  );
  t.end();
});

t.test('an installSnapshot in a frame is dropped, from any sender (R93)', (t) => {
  const meta = { index, term, confState };
  const message: Message = { kind: 'installSnapshot', from: member, to: self, term, meta };
  t.notOk(new MemberFilter().admits(message, confState));
  t.end();
});
