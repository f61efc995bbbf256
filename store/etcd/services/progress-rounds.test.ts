/** One answer for all watches of a stream: none is behind it, and none ahead. */
import t from 'tap';
import type { Revision } from '../../kv';
import { ProgressRounds, type ProgressingWatch } from './progress-rounds';

/** Watches that tell when a test says so, or at once if they are up to date. */
class Stream {
  readonly answers: number[] = [];
  readonly watches = new Map<string, ProgressingWatch>();
  /** What the newest event has. */
  now = 100;
  readonly rounds = new ProgressRounds({
    currentRevision: () => Promise.resolve(this.now as Revision),
    watches: () => this.watches.values(),
    answer: (revision) => this.answers.push(revision),
  });

  add(name: string, isSynced: () => boolean, startRevision = 1): void {
    const progressAt = (): void => {
      if (isSynced()) this.tell(name);
    };
    const watch = { startRevision: startRevision as Revision, progressAt };
    this.watches.set(name, watch);
    this.rounds.joined(watch);
  }

  tell(name: string): void {
    this.rounds.reached(this.watches.get(name)!, this.now as Revision);
  }

  leave(name: string): void {
    const watch = this.watches.get(name)!;
    this.watches.delete(name);
    this.rounds.left(watch);
  }

  /** Asks, and gives the question the turns that it takes. */
  async ask(): Promise<void> {
    this.rounds.ask();
    await this.turns();
  }

  async turns(): Promise<void> {
    for (let i = 0; i < 10; i++) await Promise.resolve();
  }
}

t.test(
  'watches that are up to date are answered for at once, and a stream without any',
  async (t) => {
    const stream = new Stream();
    await stream.ask();
    stream.add('a', () => true);
    stream.add('b', () => true);
    stream.now = 105;
    await stream.ask();
    t.same(stream.answers, [100, 105]);
  },
);

t.test('an answer that waited for one watch is not older than what others delivered', async (t) => {
  for (const end of ['told', 'left'] as const) {
    const stream = new Stream();
    let isSynced = false;
    stream.add('quick', () => true);
    stream.add('slow', () => isSynced);
    await stream.ask();
    t.same(stream.answers, [], 'one is behind');
    // The quick one has an event of 101 by now.
    stream.now = 101;
    isSynced = true;
    if (end === 'told') stream.tell('slow');
    else stream.leave('slow');
    await stream.turns();
    t.same(stream.answers, [101], end);
    await stream.ask();
    t.same(stream.answers, [101, 101]);
  }
});

t.test('nobody waits for a watch that waits for a revision of the future', async (t) => {
  const stream = new Stream();
  stream.add('future', () => false, 102);
  await stream.ask();
  t.same(stream.answers, [100]);
  let isSynced = false;
  stream.add('slow', () => isSynced);
  await stream.ask();
  stream.add('joins the round', () => false, 102);
  isSynced = true;
  stream.tell('slow');
  await stream.turns();
  t.same(stream.answers, [100, 100]);
  stream.add('next', () => false, 101);
  await stream.ask();
  t.same(stream.answers, [100, 100], 'the next revision is not one of the future');
});

t.test('questions that come during a round share the next one', async (t) => {
  const stream = new Stream();
  let isSynced = false;
  stream.add('slow', () => isSynced);
  await stream.ask();
  for (let i = 0; i < 5; i++) await stream.ask();
  isSynced = true;
  stream.tell('slow');
  await stream.turns();
  t.same(stream.answers, [100, 100]);
});
