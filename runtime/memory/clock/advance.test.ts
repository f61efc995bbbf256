/** The order and the limits of an advance, on a real clock that the test controls. */
import t from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { advance, STEPS_MAX } from './advance';
import { ClusterClock } from './cluster-clock';

function setUp() {
  const real = new ManualClock();
  const clock = new ClusterClock(real);
  const log: string[] = [];
  const startMs = clock.monotonicMs();
  const note = (name: string) => () =>
    log.push(`${name}@${Math.floor((clock.monotonicMs() - startMs) / 1000)}`);
  const idle = () => Promise.resolve(log.push('idle') > 0);
  return { real, clock, log, note, parts: { clock, idle, signal: new AbortController().signal } };
}

t.test('timers run in order, each second after the controllers are idle', async (t) => {
  const { real, clock, log, note, parts } = setUp();
  clock.after(9_000, note('last'));
  clock.after(2_000, () => clock.after(3_000, note('chained')));
  clock.after(1_500, note('b'));
  clock.expiries.after(1_000, note('a'));
  clock.after(4_000, note('canceled'))();
  clock.after(11_000, note('later'));
  await advance(parts, 10_000);
  t.equal(log.splice(0).join(' '), 'idle a@1 b@1 idle idle chained@5 idle last@9 idle');
  t.equal(clock.wallMs() - real.wallMs(), 10_000);
  real.advance(1_000);
  t.same(log, ['later@11'], 'real time counts too');
  t.equal(clock.position.hasSchedule, false);
});

t.test('an endless schedule stops at the limit, which TTLs do not count towards', async (t) => {
  const { clock, parts } = setUp();
  let runs = 0;
  const repeat = () => clock.after(60_000, () => void (runs++, repeat()));
  const expire = () => clock.expiries.after(25_000, () => void expire());
  repeat();
  expire();
  await t.rejects(advance(parts, 365 * 86_400_000), { message: /stopped at \d{4}-.* 500 steps/ });
  t.equal(runs, STEPS_MAX);
  await advance(parts, 60_000);
  t.equal(runs, STEPS_MAX + 1);
});

t.test('the clock does not pass work that is not done', async (t) => {
  const { clock, parts } = setUp();
  const idle = () => Promise.resolve(false);
  await t.rejects(advance({ ...parts, idle }, 1_000), { message: /did not become idle/ });
  t.equal(clock.position.leadMs, 0);
});
