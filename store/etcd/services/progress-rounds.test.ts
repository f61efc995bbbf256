/** One progress response covers all watches of a stream: none is behind it, and none ahead. */
import t from 'tap';
import type { Revision } from '../../kv';
import { ProgressRounds, type ProgressingWatch } from './progress-rounds';

/** Watches that report progress on command, or at once if they are synced. */
class Stream {
  readonly answers: number[] = [];
  readonly watches = new Map<string, ProgressingWatch>();
  /** The revision of the newest event. */
  now = 100;
  readonly rounds = new ProgressRounds({
    currentRevision: () => Promise.resolve(this.now as Revision),
    watches: () => this.watches.values(),
    answer: (revision) => this.answers.push(revision),
  });

  add(name: string, isSynced: () => boolean): void {
    const progressAt = (): void => {
      if (isSynced()) this.tell(name);
    };
    const watch = { progressAt };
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

  /** Requests progress, and lets the pending promises settle. */
  async ask(): Promise<void> {
    this.rounds.ask();
    await this.turns();
  }

  async turns(): Promise<void> {
    for (let i = 0; i < 10; i++) await Promise.resolve();
  }
}

t.test('progress is immediate for synced watches, and for a stream without watches', async (t) => {
  const stream = new Stream();
  await stream.ask();
  stream.add('a', () => true);
  stream.add('b', () => true);
  stream.now = 105;
  await stream.ask();
  t.same(stream.answers, [100, 105]);
});

t.test('progress that waited for one watch is not older than what others delivered', async (t) => {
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

t.test('progress waits for a watch that joins during the round', async (t) => {
  const stream = new Stream();
  stream.add('slow', () => false);
  await stream.ask();
  stream.add('late', () => false);
  stream.tell('slow');
  await stream.turns();
  t.same(stream.answers, []);
  stream.tell('late');
  t.same(stream.answers, [100]);
});

t.test('requests that arrive during a round share the next one', async (t) => {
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
