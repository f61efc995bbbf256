/** The comparison of outcomes, report by report. `divergence.test.ts` tests whole members. */
import t from 'tap';
import type { MemberId } from '../core';
import { Agreement } from './agreement';
import { isOutcomeReport, lastOutcomes, type OutcomeReport } from './outcomes';

const A = 'a' as MemberId;
const B = 'b' as MemberId;
const C = 'c' as MemberId;

/** Member a of three, which has applied 10 entries and thrown at 5. */
function setUp() {
  const sent: OutcomeReport[] = [];
  const agreement = new Agreement({
    memberId: A,
    incarnation: 1,
    voters: () => [A, B, C],
    members: () => [A, B, C],
    send: (each) => sent.push(each),
  });
  agreement.reset(10, { since: 0, throws: [5] });
  return { agreement, sent };
}

function report(fields: Partial<OutcomeReport>): OutcomeReport {
  const rest = { since: 0, from: 0, upTo: 10, matched: 0, agreed: 0, wantsReply: false };
  return { kind: 'outcomes', epoch: '1.1', throws: [5], ...rest, ...fields };
}

t.test('a report counts only where it continues what was compared', (t) => {
  const { agreement, sent } = setUp();
  agreement.receive(B, report({ from: 7, throws: [] }));
  t.strictSame([agreement.agreedIndex(), agreement.dispute()], [0, undefined]);
  t.equal(sent.at(-1)?.matched, 0, 'the reply asks for the rest');
  agreement.receive(B, report({ upTo: 7 }));
  agreement.receive(B, report({ from: 7, upTo: 99, throws: [11] }));
  t.strictSame([agreement.agreedIndex(), agreement.dispute()], [10, undefined]);
  t.end();
});

t.test('what a peer reported is void once it restarts or installs a snapshot', (t) => {
  const { agreement } = setUp();
  agreement.receive(B, report({}));
  agreement.restarted(B);
  t.equal(agreement.agreedIndex(), 0);
  agreement.receive(B, report({ epoch: '2.1', throws: [] }));
  t.equal(agreement.dispute()?.index, 5);
  agreement.receive(B, report({ epoch: '2.2' }));
  t.strictSame([agreement.agreedIndex(), agreement.dispute()], [10, undefined]);
  t.end();
});

t.test('outcomes that one side no longer knows are not compared', (t) => {
  const { agreement } = setUp();
  agreement.receive(B, report({ since: 6, from: 6, throws: [] }));
  t.equal(agreement.agreedIndex(), 10);
  t.strictSame(lastOutcomes({ since: 1, throws: [3, 5, 8] }, 2), { since: 3, throws: [5, 8] });
  t.strictSame(lastOutcomes({ since: 1, throws: [3, 5] }, 2), { since: 1, throws: [3, 5] });
  agreement.forgetUpTo(5);
  t.strictSame(agreement.outcomes, { since: 5, throws: [] });
  t.end();
});

t.test('a malformed report is recognized', (t) => {
  t.ok(isOutcomeReport(report({})));
  for (const value of [null, { ...report({}), throws: ['5'] }, { ...report({}), upTo: null }]) {
    t.notOk(isOutcomeReport(value));
  }
  t.end();
});
