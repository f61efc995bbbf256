/** A shared timer is as exact as one timer per operation. */
import t from 'tap';
import type { Clock } from '../ports/clock';
import { CommonDeadline } from './common-deadline';

/** A clock with at most one timer, which is all that a common deadline may need. */
class OneTimer implements Clock {
  nowMs = 0;
  timer: { readonly dueMs: number; readonly run: () => void } | undefined;

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return this.nowMs;
  }

  after(ms: number, run: () => void): () => void {
    t.equal(this.timer, undefined, 'one timer at a time');
    this.timer = { dueMs: this.nowMs + ms, run };
    return () => (this.timer = undefined);
  }

  moveTo(ms: number): void {
    while (this.timer !== undefined && this.timer.dueMs <= ms) {
      const { dueMs, run } = this.timer;
      this.nowMs = dueMs;
      this.timer = undefined;
      run();
    }
    this.nowMs = ms;
  }
}

t.test('each operation expires on time, unless it has ended', (t) => {
  const clock = new OneTimer();
  const deadline = new CommonDeadline(clock, 100);
  const late: string[] = [];
  const begin = (name: string): (() => void) => {
    const expire = (): void => void late.push(`${name} at ${clock.nowMs}`);
    const due = deadline.begin(expire);
    return () => deadline.end(due);
  };
  const endFirst = begin('first');
  clock.moveTo(30);
  begin('second');
  clock.moveTo(50);
  const endThird = begin('third');
  endFirst();
  clock.moveTo(149);
  t.same(late, ['second at 130']);
  endThird();
  begin('fourth');
  clock.moveTo(1_000);
  t.same(late, ['second at 130', 'fourth at 249']);
  t.equal(clock.timer, undefined);
  t.end();
});

t.test('the timer lapses soon after the last operation ends', (t) => {
  const clock = new OneTimer();
  const deadline = new CommonDeadline(clock, 60_000);
  const fail = (): void => void t.fail('what was over is late');
  const last = deadline.begin(fail);
  // Enough to trigger pruning of finished entries.
  for (let i = 0; i < 1_000; i++) deadline.end(deadline.begin(fail));
  clock.moveTo(1_500);
  t.ok(clock.timer, 'one is open');
  deadline.end(last);
  clock.moveTo(3_000);
  t.equal(clock.timer, undefined);
  t.end();
});
