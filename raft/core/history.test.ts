/** What two summaries prove, row by row, and which term starts a member keeps (R72, R73). */
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { RAFT_LIMITS } from '../limits';
import { CoreNetwork, memberIds, memberWithLog } from '../test-support';
import { findSplit, isBeyondRecall, type History } from './history';
import { Lineage, type TermStart } from './lineage';
import type { Position } from './position';
import type { MemberId, Term } from './types';

/**
 * A log such as `1a 1a 2b | 3c`: each entry's term and election, with the committed ones before
 * the bar. `*` marks a leader, and `t5` a later term. `?` is an election that it does not know.
 */
function history(text: string): History {
  const entries = [...text.matchAll(/(\d+)([a-z?])/g)].map(([, term, id]) => ({
    term: Number(term),
    id,
  }));
  const commitIndex = text.split('|')[0]!.match(/\d+[a-z?]/g)?.length ?? 0;
  const known = entries.flatMap(({ term, id }, at) => {
    const previousTerm = entries[at - 1]?.term ?? 0;
    return term === previousTerm || id === '?' ? [] : { term, id, index: at + 1, previousTerm };
  });
  const lastTerm = (entries.at(-1)?.term ?? 0) as Term;
  return {
    term: Number(/t(\d+)/.exec(text)?.[1] ?? lastTerm),
    isLeader: text.includes('*'),
    commitIndex,
    commitTerm: entries[commitIndex - 1]?.term ?? 0,
    starts: new Lineage(known as TermStart[]).startsUpTo(lastTerm),
  } as History;
}

const ROWS: readonly (readonly [string, string, string, RegExp?])[] = [
  ['a new member', '|', '1a 2b | *'],
  ['a lagging member', '1a 1a |', '1a 1a 1a 2b 3c | *'],
  ['an uncommitted tail', '1a | 1a 2b', '1a 3c 3c | *'],
  ['a deposed leader', '1a | 2b *', '1a 1a 3c |'],
  ['a leader that has yet to learn of a commit', '1a 1a |', '1a | 1a 2b *'],
  ['an old entry that a later term has committed', '1a 2b | t4', '1a | 3c *'],
  ['a follower with the tail of a deposed leader', '1a 2b |', '1a | 3c'],
  ['an election that one does not know', '1a 2? |', '1a 2b 2b | *'],
  ['a commit before all known starts', '1a 1a |', '1? 2? 2? 3c | *'],
  ['one term, two elections', '1a 2b |', '1a 2c | *', /term 2 has two leaders/],
  ['the same, uncommitted', '1a | 2b', '1a | 2c *', /term 2 has two leaders/],
  ['the same, long ago', '1a 2b 3d |', '1a 2c 4e 5f |', /term 2 has two leaders/],
  ['a leader that ends a term early', '1a 1a 1a |', '1a | 2b *', /entry 3 of term 1/],
  ['the same, long ago', '1a 1a 1a |', '1a 2b 2b 3c 4d | *', /entry 3 of term 1/],
  ['a leader of the same term as a mere vote', '1a 1a | t2', '1a | 2b *', /entry 2 of term 1/],
  ['two followers', '1a 3b 3b 3b |', '1a 2c |', /entry 2 of term 2/],
  ['the same index without starts', '1? 1? |', '1? 2? |', /entry 2 of term/],
  ['a later term at an earlier index', '1? 3? |', '1? 2? 2? |', /entry 2 of term 3/],
  ['the entry before the oldest start', '1? 1? |', '1? 2? 3c | *', /entry 2 of term 1/],
  ['a term above all forgotten ones', '1? 3b |', '1? 2? 2? 4c | *', /entry 2 of term 3/],
];

t.test('R72 two summaries prove a split, or nothing', (t) => {
  for (const [name, one, other, proof] of ROWS) {
    const a = history(one);
    const b = history(other);
    for (const found of [findSplit(a, b), findSplit(b, a)]) {
      if (proof === undefined) t.equal(found, undefined, name);
      else t.match(found ?? '', proof, name);
    }
  }
  t.end();
});

t.test('R73 a commit is beyond recall only if too many terms have displaced its own', (t) => {
  const terms = (from: number, to: number) =>
    Array.from({ length: to - from + 1 }, (_, i) => `${from + i}x`).join(' ');
  const max = RAFT_LIMITS.termStartsMax;
  const far = history(`${terms(1, max + 2)} |`);
  t.ok(isBeyondRecall(history('1x 2x |'), far));
  t.notOk(isBeyondRecall(history('1x 2x 3x |'), far), 'the oldest known term');
  t.notOk(isBeyondRecall(history('1x 2x |'), history(`1x 2x ${max + 9}x |`)), 'few leaders');
  t.notOk(isBeyondRecall(history('1x 2x |'), history('1? 2? 3? 4x |')), 'a lost lineage');
  t.notOk(isBeyondRecall(history('1? 2? | 3x'), far), 'a member without the proof');
  t.notOk(isBeyondRecall(history('|'), far), 'a new member');
  t.end();
});

t.test('R72 a snapshot without a summary is judged by its last entry', (t) => {
  const [one, two] = memberIds(3) as [MemberId, MemberId];
  const initial = new Map([[two, memberWithLog([1, 2, 2, 2], { commitIndex: 3, term: 3 })]]);
  const { node } = new CoreNetwork({ ids: memberIds(3), initial }).member(two);
  const shown = (index: number, term: number) => {
    const meta = { index, term, confState: { voters: [one], votersOutgoing: [] } };
    const message = { kind: 'installSnapshot', from: one, to: two, term: 3, meta };
    return node.lostStateShownBy(message as never)?.kind;
  };
  t.same([shown(3, 3), shown(9, 1)], ['split', 'split']);
  t.same([shown(2, 2), shown(4, 3), shown(9, 2)], [undefined, undefined, undefined]);
  t.end();
});

t.test('R73 a lineage has a new ID for each election, and keeps the newest terms', (t) => {
  const { termStartsMax } = RAFT_LIMITS;
  const lineage = new Lineage([], new SeededRandom('many'));
  const last = 3 * termStartsMax;
  for (let term = 1; term <= last; term++) {
    lineage.begin(term as Term, { index: 10 * (term - 1), term: term - 1 } as Position);
  }
  const starts = lineage.startsUpTo(last as Term);
  t.same([lineage.known.length, starts.length], [termStartsMax, termStartsMax]);
  t.equal(new Set(starts.map(({ id }) => id)).size, termStartsMax);
  t.has(starts[0], { term: last, index: 10 * (last - 1) + 1, previousTerm: last - 1 });
  const { revision } = lineage;
  lineage.learn(starts);
  t.equal(lineage.revision, revision, 'known starts need no save');
  lineage.learn([{ ...starts[0]!, previousTerm: last as Term, id: 'loop' }]);
  t.same(lineage.startsUpTo(last as Term), [], 'an impossible start ends the walk');
  t.end();
});
