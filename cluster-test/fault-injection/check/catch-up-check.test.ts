import t from 'tap';
import { CatchUpCheck, type MemberPosition } from './catch-up-check';

type Course = (second: number) => Partial<MemberPosition>;

const WRITING: Course = (second) => ({ appliedIndex: 100 * second });

/** Samples two members once a second, and returns the violated rule or `caughtUp`. */
function judge(follower: Course, leader: Course = WRITING): string {
  const sample = (second: number): MemberPosition[] =>
    [leader, follower].map((course, i) => {
      return { name: `m${i}`, term: 2, appliedIndex: 0, snapshots: 5, ...course(second) };
    });
  const check = new CatchUpCheck({ withinMs: 30_000, lagMs: 1_000, snapshotsMax: 1 }, 0, sample(0));
  for (let second = 1; ; second++) {
    const verdict = check.see(1_000 * second, sample(second));
    if (verdict !== undefined) return verdict.kind === 'violated' ? verdict.rule : verdict.kind;
  }
}

/** A member that is up to date from the tenth second. */
function returning(change: Partial<MemberPosition>): Course {
  return (second) => (second < 10 ? {} : { ...WRITING(second), ...change });
}

t.test('a member must stay close to a leader that goes on writing', (t) => {
  const late = 'every member catches up while writes go on';
  const behind: Course = (second) => WRITING(second - 2);
  const jumping: Course = (second) => WRITING(second - (second % 4));
  const idle: Course = () => ({ appliedIndex: 100 });
  t.equal(judge(returning({})), 'caughtUp');
  t.equal(judge(behind), late);
  t.equal(judge(jumping), late);
  t.equal(judge(idle, idle), late);
  t.end();
});

t.test('only a new term excuses a second snapshot', (t) => {
  t.equal(judge(returning({ snapshots: 6 })), 'caughtUp');
  t.equal(judge(returning({ snapshots: 7 })), 'no needless snapshot');
  t.equal(judge(returning({ snapshots: 7, term: 3 })), 'caughtUp');
  t.end();
});
