/** What the WALs of cleanly stopped members must hold. */
import t from 'tap';
import { changeId, checkMemberWal, checkQuorumWals } from './wal-check';
import type { Evidence, WalContent } from './wal-check';

/** Revision n is the entry at index 10 n. `a` has applied all six, `b` four and `c` two. */
const EVIDENCE: Evidence = {
  acknowledged: [1, 2, 3, 4, 5, 6].map((revision) => ({
    revision,
    key: 'k',
    value: `v${revision}`,
  })),
  positions: [
    { name: 'c', appliedIndex: 20, revision: 2 },
    { name: 'b', appliedIndex: 40, revision: 4 },
    { name: 'a', appliedIndex: 60, revision: 6 },
  ],
};

function wal(member: string, revisions: readonly number[], baseIndex = 0): WalContent {
  const changes = new Set(revisions.map((revision) => changeId('k', `v${revision}`)));
  return { member, baseIndex, changes };
}

t.test('a member holds what it has applied, apart from what it has released', (t) => {
  t.strictSame(checkMemberWal(wal('b', [1, 2, 3, 4]), EVIDENCE), { required: 4, breaches: [] });
  t.strictSame(checkMemberWal(wal('b', [3, 4], 20), EVIDENCE), { required: 2, breaches: [] });
  const missed = (content: WalContent): unknown =>
    checkMemberWal(content, EVIDENCE).breaches[0]?.what;
  t.match(missed(wal('b', [1, 3, 4])), /WAL of b.* "v2" at revision 2$/);
  t.match(missed(wal('b', [1, 2, 3])), /"v4" at revision 4$/, 'a missing tail');
  t.match(missed(wal('b', [4], 20)), /"v3" at revision 3$/, 'the first after the base');
  t.end();
});

t.test('every write is on a quorum, whatever each member has applied', (t) => {
  const check = (...wals: WalContent[]) => checkQuorumWals(wals, 2, EVIDENCE);
  const a = wal('a', [5, 6], 40);
  const c = wal('c', [1, 2]);
  t.strictSame(check(a, wal('b', [3, 4, 5, 6], 20), c), { required: 4, breaches: [] });
  const { breaches } = check(a, wal('b', [3, 4, 5], 20), c);
  t.match(breaches[0]?.what, /1 acknowledged changes are not in the WALs of a quorum.*"v6"/);
  t.end();
});
