/** Which writes are held, for callers at a fixed rate and for those that await each response. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { delay } from '../../../base/ports/clock';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { WriteGroups } from './write-groups';

/** A store that commits in 3 ms, and records when each write was made and sent. */
class Recorder {
  readonly clock = new ManualClock();
  readonly sent: { readonly id: number; readonly atMs: number; readonly heldMs: number }[] = [];
  readonly #groups = new WriteGroups(this.clock, () => this.isBusy);
  isBusy = false;
  made = 0;

  write(): Promise<void> {
    const id = this.made++;
    const madeMs = this.clock.monotonicMs();
    return this.#groups.send(() => {
      const atMs = this.clock.monotonicMs();
      this.sent.push({ id, atMs, heldMs: atMs - madeMs });
      return delay(this.clock, 3);
    });
  }

  /** Lets time pass, with one write every `gapMs`. */
  async run(ms: number, gapMs = Infinity): Promise<void> {
    for (let passed = 1; passed <= ms; passed++) {
      if (passed % gapMs === 0) void this.write();
      await setImmediate();
      this.clock.advance(1);
      await setImmediate();
    }
  }

  /** Starts callers that each write again as soon as they have their response. */
  loop(callers: number): void {
    const again = (): void => void this.write().then(again);
    for (let caller = 0; caller < callers; caller++) this.clock.after(caller, again);
  }

  get heldMs(): number[] {
    return this.sent.map(({ heldMs }) => heldMs);
  }
}

t.test('500 writes a second are each sent once, six at a time', async (t) => {
  const store = new Recorder();
  await store.run(1_000, 2);
  await store.run(15);
  t.strictSame(
    store.sent.map(({ id }) => id),
    [...new Array(500).keys()],
  );
  const commits = new Set(store.sent.map(({ atMs }) => atMs)).size;
  t.ok(commits < 500 / 5, `${commits} commits`);
  t.ok(Math.max(...store.heldMs) <= 15);
});

t.test("a busy caller's groups stay open for 40 ms, or until it is idle", async (t) => {
  const store = new Recorder();
  await store.run(100, 2);
  store.isBusy = true;
  await store.run(50, 2);
  store.sent.length = 0;
  await store.run(420, 2);
  const commits = new Set(store.sent.map(({ atMs }) => atMs)).size;
  t.ok(commits >= 9 && commits <= 11, `${commits} commits`);
  t.ok(Math.max(...store.heldMs) <= 41);
  const held = (): number => store.made - 1 - store.sent.at(-1)!.id;
  for (let write = 0; write < 40 && held() < 8; write++) await store.run(2, 2);
  t.ok(held() >= 8);
  store.isBusy = false;
  await store.run(1);
  t.equal(held(), 0);
});

t.test('a slow stream and a single caller are never held', async (t) => {
  const slow = new Recorder();
  const single = new Recorder();
  slow.isBusy = single.isBusy = true;
  await slow.run(500, 10);
  single.loop(1);
  await single.run(500);
  t.equal(Math.max(...slow.heldMs, ...single.heldMs), 0);
});

t.test('callers that await their responses keep their rate', async (t) => {
  for (const [callers, share] of [
    [2, 0.97],
    [5, 0.97],
    [6, 0.97],
    [11, 0.95],
    [50, 0.95],
  ] as const) {
    const store = new Recorder();
    store.loop(callers);
    await store.run(1_500);
    const kept = store.sent.length / ((callers * 1_500) / 3);
    t.ok(kept >= share, `${callers} callers keep ${kept}`);
  }
});

t.test('when the stream ends, two more writes are held at most', async (t) => {
  const store = new Recorder();
  await store.run(500, 2);
  await store.run(100);
  store.sent.length = 0;
  await store.run(500, 50);
  t.ok(store.heldMs.filter((ms) => ms > 0).length <= 2);
  t.equal(store.heldMs.at(-1), 0);
});

t.test('a write that fails leaves the rest of its group alone', async (t) => {
  const groups = new WriteGroups(new ManualClock(), () => false);
  const results = await Promise.allSettled(
    Array.from({ length: 13 }, (_, id) =>
      groups.send(() => (id === 8 ? Promise.reject(new Error('rejected')) : Promise.resolve(id))),
    ),
  );
  t.strictSame(
    results.map((result) => (result.status === 'fulfilled' ? result.value : 'failed')),
    [0, 1, 2, 3, 4, 5, 6, 7, 'failed', 9, 10, 11, 12],
  );
});
