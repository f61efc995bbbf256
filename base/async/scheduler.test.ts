/** The scheduler, on real turns of the event loop and a time that only the work moves. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { STILL_CLOCK } from '../test-support/still-clock';
import { finish, Scheduler, type Flow, type Work } from './scheduler';

const LEVEL = { name: 'level', weight: 10 };

class Thread {
  nowMs = 0;
  readonly scheduler = new Scheduler({ ...STILL_CLOCK, monotonicMs: () => this.nowMs });
  /** Who used each millisecond. */
  readonly used: string[] = [];

  use(name: string, ms = 1): void {
    this.nowMs += ms;
    this.used.push(...Array<string>(ms).fill(name));
  }

  *work(name: string, steps: number, stepMs = 1): Work<string> {
    for (let step = 0; step < steps; step++) {
      this.use(name, stepMs);
      yield;
    }
    return name;
  }

  async chain(flow: Flow, name: string, steps: number): Promise<void> {
    for (let step = 0; step < steps; step++) {
      await flow.turn();
      await Promise.resolve();
      this.use(name);
    }
  }

  /** The time of the longest turn until all have ended. */
  async longestTurnMs(start: () => unknown[]): Promise<number> {
    let longestMs = 0;
    let lastMs = this.nowMs;
    const state = { isDone: false };
    const all = Promise.all(start()).finally(() => (state.isDone = true));
    while (!state.isDone) {
      await setImmediate();
      longestMs = Math.max(longestMs, this.nowMs - lastMs);
      lastMs = this.nowMs;
    }
    await all;
    return longestMs;
  }

  shareOf(name: string, firstMs: number): number {
    return this.used.slice(0, firstMs).filter((user) => user === name).length / firstMs;
  }
}

t.test('small work runs at once while no slice waits', (t) => {
  const thread = new Thread();
  const flow = thread.scheduler.flow(LEVEL, 'a');
  t.equal(flow.run(thread.work('a', 2)), 'a');
  t.equal(flow.turn(), undefined);
  t.equal(finish(thread.work('b', 100)), 'b');
  t.end();
});

t.test('no turn is long, for generators, promise chains and bursts of requests', async (t) => {
  const thread = new Thread();
  const flows = Array.from({ length: 300 }, (_, key) => thread.scheduler.flow(LEVEL, `${key}`));
  const few = flows.slice(0, 3);
  const loads = {
    generators: () => flows.map((flow) => flow.run(thread.work('a', 10))),
    items: () => few.map((flow) => flow.each(Array(1000).keys(), () => thread.use('a'))),
    chains: () => few.map((flow) => thread.chain(flow, 'a', 1000)),
    burst: () => flows.map((flow) => thread.chain(flow, 'a', 10)),
  };
  for (const [name, start] of Object.entries(loads)) {
    thread.used.length = 0;
    const longestMs = await thread.longestTurnMs(start);
    t.ok(longestMs <= 12, `${name}: ${longestMs} ms`);
    t.equal(thread.used.length, 3000);
  }
  t.equal(thread.scheduler.waiting, 0);
});

t.test('work that begins at once has no second budget in the same turn', async (t) => {
  const thread = new Thread();
  const work = thread.scheduler.flow(LEVEL, 'a').run(thread.work('a', 20));
  t.equal(thread.nowMs, 5);
  await setImmediate();
  t.equal(thread.nowMs, 5, 'as after the callback of a socket');
  t.equal(await work, 'a');
});

t.test('short steps share slots', async (t) => {
  const thread = new Thread();
  const flow = thread.scheduler.flow(LEVEL, 'watchers');
  const deliver = async (): Promise<void> => {
    await flow.shortTurn();
    thread.nowMs += 1 / 64;
  };
  const longestMs = await thread.longestTurnMs(() => {
    const all = Array.from({ length: 6400 }, deliver);
    t.ok(thread.scheduler.waiting <= 200);
    return all;
  });
  t.ok(longestMs <= 10, `${longestMs} ms`);
  t.equal(thread.nowMs, 100);
});

t.test('the requests of a sole flow share slots, but not beside those of another', async (t) => {
  const thread = new Thread();
  const { scheduler } = thread;
  const groupsOf = async (stepMs: number, ...keys: string[]): Promise<number[]> => {
    const groups: number[] = [];
    let begun = 0;
    const request = async (key: string): Promise<void> => {
      await scheduler.flow(LEVEL, key).turn();
      begun++;
      thread.nowMs += stepMs;
      await Promise.resolve();
      if (begun > 0) groups.push(begun);
      begun = 0;
    };
    const own = scheduler.background('own').run(thread.work('own', 200));
    const requests = Array.from({ length: 20 }, (_, i) => request(keys[i % keys.length]!));
    t.ok(scheduler.hasWaitingRequests);
    await Promise.all(requests);
    t.notOk(scheduler.hasWaitingRequests, 'although own work waits');
    await own;
    return groups;
  };
  t.strictSame(await groupsOf(0.5, 'a'), [1, 8, 8, 3]);
  t.equal(Math.max(...(await groupsOf(4, 'b'))), 2, 'as many as fit');
  t.strictSame(await groupsOf(30, 'c'), Array(20).fill(1));
  t.strictSame(await groupsOf(1, 'a', 'b'), Array(20).fill(1));
});

t.test('shared slots fit into the turn, after sockets and after cheap steps', async (t) => {
  const thread = new Thread();
  const flow = thread.scheduler.flow(LEVEL, 'a');
  const step = async (ms: number) => {
    await flow.turn();
    thread.nowMs += ms;
  };
  const steps = (count: number, ms: number) => Array.from({ length: count }, () => step(ms));
  const mixed = () => [...steps(8, 0), ...steps(2, 3), ...steps(40, 0.1), ...steps(40, 3)];
  t.ok((await thread.longestTurnMs(mixed)) <= 10);
  const afterReading = () => {
    const all = [...steps(8, 0), ...steps(3, 3)];
    thread.nowMs += 4;
    return all;
  };
  t.ok((await thread.longestTurnMs(afterReading)) <= 10.1);
});

t.test('a flow gets the same time however many pieces of work it has, of any size', async (t) => {
  const thread = new Thread();
  const many = thread.scheduler.flow(LEVEL, 'many');
  const one = thread.scheduler.flow(LEVEL, 'one');
  const crowd = Array.from({ length: 50 }, async () => many.run(thread.work('many', 10, 4)));
  await Promise.all([...crowd, thread.chain(one, 'one', 1000)]);
  const share = thread.shareOf('one', 1000);
  t.ok(Math.abs(share - 0.5) < 0.02, `${share}`);
});

t.test('levels share by weight, however many flows they have', async (t) => {
  const thread = new Thread();
  const { scheduler } = thread;
  const crowd = Array.from({ length: 50 }, async (_, key) =>
    scheduler.flow(LEVEL, `${key}`).run(thread.work('low', 40)),
  );
  const high = scheduler.flow({ name: 'high', weight: 30 }, '0');
  await Promise.all([...crowd, high.run(thread.work('high', 2000))]);
  const share = thread.shareOf('high', 1000);
  t.ok(Math.abs(share - 0.75) < 0.02, `${share}`);
});

t.test('a quiet flow goes before the backlog of another', async (t) => {
  const thread = new Thread();
  const noisy = thread.scheduler.flow(LEVEL, 'noisy');
  const backlog = Array.from({ length: 300 }, async () => noisy.run(thread.work('noisy', 4)));
  await setImmediate();
  const askedMs = thread.nowMs;
  await thread.scheduler.flow(LEVEL, 'quiet').turn();
  t.ok(thread.nowMs - askedMs <= 2, 'after one slice at most');
  await Promise.all(backlog);
});

t.test('an abort or a failure ends its work only', async (t) => {
  const thread = new Thread();
  const flow = thread.scheduler.flow(LEVEL, 'a');
  const stop = new AbortController();
  const cleanUp = t.captureFn(() => undefined);
  function* endless(): Work<void> {
    try {
      yield* thread.work('aborted', Infinity);
    } finally {
      cleanUp();
    }
  }
  function* failing(): Work<void> {
    yield* thread.work('failing', 10);
    throw new Error('failed');
  }
  const all = Promise.allSettled([
    flow.run(endless(), stop.signal),
    flow.turn(stop.signal),
    flow.run(failing()),
    flow.run(thread.work('other', 10)),
  ]);
  stop.abort(new Error('stopped'));
  const stopped = { reason: { message: 'stopped' } };
  const failed = { reason: { message: 'failed' } };
  t.match(await all, [stopped, stopped, failed, { value: 'other' }]);
  t.equal(cleanUp.calls.length, 1);
  t.throws(() => flow.turn(stop.signal), { message: 'stopped' });
});

t.test('a caller can wait for own work, however slow, unless it has too many steps', async (t) => {
  const thread = new Thread();
  const { scheduler } = thread;
  const own = scheduler.background('a');
  const request = scheduler.flow(LEVEL, 'client').run(thread.work('client', 5000));
  const steps = (): number => thread.used.filter((name) => name === 'own').length;
  t.equal(scheduler.afterOwnWork(100), undefined, 'a request is not own work');

  void thread.chain(own, 'own', 50).then(() => thread.chain(scheduler.background('b'), 'own', 40));
  await scheduler.afterOwnWork(100);
  t.equal(steps(), 90);

  const large = thread.chain(own, 'own', 500);
  await setImmediate();
  await scheduler.afterOwnWork(100);
  t.ok(steps() >= 190 && steps() < 220, `${steps()}`);
  t.equal(scheduler.afterOwnWork(100), undefined, 'large work delays callers once');
  await large;
  await setImmediate();
  await setImmediate();
  void thread.chain(own, 'own', 50);
  await setImmediate();
  await scheduler.afterOwnWork(100);
  t.equal(steps(), 640);
  await request;
});
