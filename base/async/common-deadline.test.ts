/** A shared timer is as exact as one timer per operation. */
import t from 'tap';
import { ManualClock } from '../test-support/manual-clock';
import { CommonDeadline } from './common-deadline';

t.test('each operation expires on time, unless it has ended', (t) => {
  const clock = new ManualClock(0);
  const deadline = new CommonDeadline(clock, 100);
  const late: string[] = [];
  const begin = (name: string): (() => void) => {
    const expire = (): void => void late.push(`${name} at ${clock.monotonicMs()}`);
    const due = deadline.begin(expire);
    return () => deadline.end(due);
  };
  const endFirst = begin('first');
  clock.advance(30);
  begin('second');
  clock.advance(20);
  const endThird = begin('third');
  t.equal(clock.pending, 1, 'one timer serves all');
  endFirst();
  clock.advance(99);
  t.same(late, ['second at 130']);
  endThird();
  begin('fourth');
  clock.advance(1_000);
  t.same(late, ['second at 130', 'fourth at 249']);
  t.equal(clock.pending, 0);
  t.end();
});

t.test('the timer lapses soon after the last operation ends', (t) => {
  const clock = new ManualClock(0);
  const deadline = new CommonDeadline(clock, 60_000);
  const fail = (): void => void t.fail('what was over is late');
  const last = deadline.begin(fail);
  // Enough to trigger pruning of finished entries.
  for (let i = 0; i < 1_000; i++) deadline.end(deadline.begin(fail));
  clock.advance(1_500);
  t.equal(clock.pending, 1, 'one is open');
  deadline.end(last);
  clock.advance(1_500);
  t.equal(clock.pending, 0);
  t.end();
});
