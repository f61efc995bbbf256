/** Seats and queues alone, and the limits that the stored objects give them (K71). */
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { DEFAULT_API_SERVER_LIMITS } from '../../limits';
import type { JsonObject } from '../../machinery/object';
import { BOOTSTRAP_FLOW_SCHEMAS, BOOTSTRAP_PRIORITY_LEVELS } from '../../registry';
import { flowConfiguration } from './configuration';
import { Seats, type LevelLimits, type Seating } from './seats';

const NEVER = new AbortController().signal;
const QUEUE = { perFlowMax: 10, lengthMax: 100, waitMsMax: 15_000, flowSeatsPerFreeSeat: Infinity };

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function level(name: string, seats: number, more: Partial<LevelLimits> = {}): LevelLimits {
  const fixed = { nominalSeats: seats, reservedSeats: seats, seatsMax: seats };
  return { name, ...fixed, borrowsAtOnce: true, queue: QUEUE, ...more };
}

/** A request is named `level` or `level.flow`. */
class Hall {
  readonly clock = new ManualClock();
  readonly seats = new Seats(this.clock);
  readonly seated: string[] = [];
  readonly rejected: string[] = [];
  readonly held: { readonly name: string; readonly release: () => void }[] = [];

  constructor(...levels: LevelLimits[]) {
    this.seats.configure(levels);
  }

  async send(name: string, count = 1, signal = NEVER, excessMax = 0): Promise<void> {
    const note = (seating: Seating): void => {
      if (seating.kind === 'rejected') this.rejected.push(seating.reason);
      else this.held.push({ name, release: seating.release });
      if (seating.kind === 'seated') this.seated.push(name);
    };
    const [levelName = '', flow = ''] = name.split('.');
    for (let i = 0; i < count; i++)
      void Promise.resolve(this.seats.take(levelName, flow, signal, { excessMax })).then(note);
    await settle();
  }

  /** Ends the oldest requests. */
  async end(count = Infinity): Promise<void> {
    for (let i = 0; i < count && this.held.length > 0; i++) {
      this.held.shift()?.release();
      await settle();
    }
  }

  holding(prefix: string): number {
    return this.held.filter(({ name }) => name.startsWith(prefix)).length;
  }
}

t.test('the flows of a level take turns, those without a seat first', async (t) => {
  const table: readonly [seats: number, arrivals: string, served: string][] = [
    [9, 'aab', 'aab'],
    [1, 'aaaab', 'abaaa'],
    [1, 'aaabbbc', 'abcabab'],
    [2, 'aaaaaabc', 'aabcaaaa'],
  ];
  for (const [seats, arrivals, expected] of table) {
    const hall = new Hall(level('l', seats));
    for (const flow of arrivals) await hall.send(`l.${flow}`);
    await hall.end();
    t.equal(hall.seated.join('').replaceAll('l.', ''), expected, `${arrivals} on ${seats}`);
  }
});

t.test('a flood leaves seats free for the other flows of its level', async (t) => {
  const hall = new Hall(level('l', 90, { queue: { ...QUEUE, flowSeatsPerFreeSeat: 8 } }));
  await hall.send('l.noisy', 100);
  await hall.send('l.quiet');
  t.same([hall.holding('l.noisy'), hall.holding('l.quiet'), hall.rejected.length], [80, 1, 10]);
});

t.test('a queue is bounded in length and time, and a cancelled request leaves it', async (t) => {
  const hall = new Hall(level('l', 1, { queue: { ...QUEUE, perFlowMax: 2, lengthMax: 3 } }));
  const client = new AbortController();
  await hall.send('l.a', 2);
  await hall.send('l.a', 2, client.signal);
  await hall.send('l.b', 2);
  t.same(hall.rejected.splice(0), ['queue-full', 'queue-full'], 'of a flow, and of the level');
  client.abort();
  await hall.send('l.c', 1, client.signal);
  hall.clock.advance(14_999);
  await settle();
  t.same(hall.rejected.splice(0), ['cancelled', 'cancelled']);
  hall.clock.advance(1);
  await hall.end();
  t.same([hall.rejected, hall.seated, hall.clock.pending], [['time-out', 'time-out'], ['l.a'], 0]);
});

t.test(
  'a burst may exceed a queue until it waits long, and leaves others their room',
  async (t) => {
    const hall = new Hall(level('l', 1, { queue: { ...QUEUE, perFlowMax: 2, lengthMax: 3 } }));
    await hall.send('l.a', 1 + 2 + 5 + 1, NEVER, 5);
    t.same(hall.rejected.splice(0), ['queue-full'], 'the excess is bounded');
    hall.clock.advance(4_999);
    await hall.send('l.a', 1, NEVER, 50);
    hall.clock.advance(1);
    await hall.send('l.b');
    t.same(hall.rejected, []);
    await hall.send('l.a', 1, NEVER, 50);
    t.same(hall.rejected.splice(0), ['queue-full'], 'the oldest has waited 5 s');
    await hall.end();
    await hall.send('l.a', 8, NEVER, 5);
    t.same([hall.seated.length, hall.rejected], [11, []]);
  },
);

t.test("a burst leaves room for its own flow's other requests", async (t) => {
  const hall = new Hall(level('l', 1, { queue: { ...QUEUE, perFlowMax: 2 } }));
  await hall.send('l.a', 1 + 4, NEVER, 5);
  await hall.send('l.a', 2);
  t.same(hall.rejected, []);
  await hall.end(4);
  await hall.send('l.a');
  t.same(hall.rejected, ['queue-full'], 'and no more room than that');
});

t.test('a level lends what it does not reserve, and is repaid first', async (t) => {
  const hall = new Hall(
    level('lender', 6, { reservedSeats: 2 }),
    level('borrower', 2, { seatsMax: 100 }),
    level('modest', 2, { seatsMax: 3 }),
  );
  await hall.send('modest', 5);
  await hall.send('borrower', 9);
  await hall.send('lender', 6);
  const holdings = (): number[] => ['modest', 'borrower', 'lender'].map((it) => hall.holding(it));
  t.same(holdings(), [3, 5, 2]);
  await hall.end(6);
  t.same(holdings(), [2, 2, 6]);
});

t.test('gradual borrowing follows the demand of the last 10 s', async (t) => {
  const gradual = level('l', 3, { seatsMax: 100, borrowsAtOnce: false, queue: undefined });
  const hall = new Hall(gradual, level('lender', 20, { reservedSeats: 0 }));
  const held: number[] = [];
  for (const pauseMs of [0, 9_999, 1, 10_000, 20_000]) {
    hall.clock.advance(pauseMs);
    await hall.send('l', 30);
    held.push(hall.held.length);
    await hall.end();
  }
  t.same(held, [6, 6, 14, 23, 6]);
  t.same(new Set(hall.rejected), new Set(['concurrency-limit']));
});

t.test('Retry-After doubles while rejections go on, and falls after them', async (t) => {
  const hall = new Hall(level('l', 1, { queue: undefined }));
  await hall.send('l');
  const retryAfter = async (pauseMs: number): Promise<number> => {
    hall.clock.advance(pauseMs);
    const seating = await hall.seats.take('l', '', NEVER);
    return seating.kind === 'rejected' ? seating.retryAfterSeconds : 0;
  };
  const seen = new Set<number>();
  for (let i = 0; i < 500; i++) seen.add(await retryAfter(200));
  t.same([...seen], [1, 2, 4, 8, 16, 32]);
  t.equal(await retryAfter(120_000), 1);
});

t.test('no seat or request is lost while the configuration changes', async (t) => {
  const random = new SeededRandom('seats');
  const drawn = (name: string): LevelLimits =>
    level(name, random.below(6), { reservedSeats: 0, seatsMax: 8 });
  const hall = new Hall(drawn('a'));
  let names = ['a'];
  for (let step = 0; step < 600; step++) {
    if (random.below(10) === 0) {
      names = ['a', 'b', 'c'].slice(random.below(3));
      hall.seats.configure(names.map(drawn));
    }
    await hall.send(`${names[random.below(names.length)] ?? ''}.${random.below(3)}`);
    if (random.below(5) === 0) await hall.end(random.below(9));
  }
  const [last] = hall.held;
  await hall.end();
  last?.release();
  t.equal(hall.seated.length + hall.rejected.length, 600);
  hall.seats.configure([level('a', 4, { reservedSeats: 1, seatsMax: 100 })]);
  t.equal(hall.seats.limitOf('a'), 4);
});

t.test('the default levels have the seats that kube-apiserver reports', (t) => {
  const objects = { levels: BOOTSTRAP_PRIORITY_LEVELS, schemas: BOOTSTRAP_FLOW_SCHEMAS };
  const { levels } = flowConfiguration(objects, DEFAULT_API_SERVER_LIMITS);
  t.strictSame(
    levels.map((each) => `${each.name} ${each.reservedSeats} ${each.nominalSeats}`),
    [
      'exempt 0 0',
      'catch-all 13 13',
      'system 50 74',
      'node-high 73 98',
      'leader-election 25 25',
      'workload-high 49 98',
      'workload-low 24 245',
      'global-default 24 49',
    ],
  );
  t.end();
});

t.test("a level does not share the server's own share of the same name", (t) => {
  const background = { ...BOOTSTRAP_PRIORITY_LEVELS.at(-1)!, metadata: { name: 'background' } };
  const objects = { levels: [background], schemas: [] };
  const [level] = flowConfiguration(objects, DEFAULT_API_SERVER_LIMITS).levels;
  t.strictSame(level?.share, { name: 'priority/background', weight: 20 });
  t.end();
});

t.test('objects that were stored without validation do not harm the others', (t) => {
  const named = (name: string, spec: JsonObject) => ({ metadata: { name }, spec });
  const odd = (name: string, percent: number) =>
    named(name, {
      type: 'Limited',
      limited: { nominalConcurrencyShares: 5, lendablePercent: percent, borrowingLimitPercent: -9 },
    });
  const objects = {
    levels: [odd('over', 900), odd('under', -900), named('free', { type: 'Exempt' })],
    schemas: [named('a', { matchingPrecedence: -1, priorityLevelConfiguration: { name: 'over' } })],
  };
  const { levels, schemas } = flowConfiguration(objects, DEFAULT_API_SERVER_LIMITS);
  t.match(levels, [
    { nominalSeats: 200, reservedSeats: 0, seatsMax: 200 },
    { nominalSeats: 200, reservedSeats: 200, seatsMax: 200 },
    { name: 'free', isExempt: true },
  ]);
  t.strictSame(
    schemas.map(({ name }) => name),
    ['exempt', 'a', 'catch-all'],
  );
  t.end();
});
