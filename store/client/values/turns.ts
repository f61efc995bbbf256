/**
 * Lets a client's updates and transactions of one key take turns. Run together, n of them would
 * take n² attempts. Turns only save work: each commit still compares what its attempt has read.
 *
 * A key's queue is served in rounds. The first attempt of a round reads the key. An update may
 * follow as soon as the write before it is sent: it starts from that value, and commits only if the
 * key has it. So a round shares a round trip and a sync, and each update has a revision of its own.
 */
import { deferred } from '../../../base/async/deferred';
import { backoff } from '../../../base/backoff';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';

/** The pause after rounds that were lost to other clients. */
const BACKOFF_MS = { first: 1, max: 100 };
/** A conflict wastes the rest of its round. So the next has one attempt, and then they grow. */
const ROUND_SIZE = { first: 8, factor: 8, max: 64 };
/** The write that follows a value carries it in its comparison. */
const FOLLOWED_BYTES_MAX = 16 * 1024;

/** One attempt's turn. */
export class Turn {
  readonly canFollow: boolean;
  /** The attempt may start, perhaps from the value that the previous one has sent. */
  readonly started = deferred<{ readonly turn: Turn; readonly bytes: Uint8Array } | undefined>();
  /** The next attempt may start, from this value if there is one. */
  readonly passed = deferred<Uint8Array | undefined>();
  readonly ended = deferred<Outcome>();

  constructor(canFollow: boolean) {
    this.canFollow = canFollow;
  }

  /** Only the first outcome counts. */
  end(outcome: Outcome): void {
    this.passed.resolve(undefined);
    this.ended.resolve(outcome);
  }
}

type Outcome = 'committed' | 'conflict' | 'left';

interface Queue {
  /** By call, in the order of arrival. A call keeps its place through conflicts. */
  readonly turns: Map<object, Turn>;
  isContended: boolean;
}

/** The queues of one client, by key. */
export class Turns {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #queues = new Map<string, Queue>();

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Whether the key has a queue, and a call in it has had a conflict. */
  isContended(path: string): boolean {
    return this.#queues.get(path)?.isContended === true;
  }

  /** Queues an attempt. Once its turn ends, `call` must at once join again or leave. */
  join(path: string, call: object, turn: Turn, isRetry: boolean): void {
    const queue = this.#queues.get(path) ?? { turns: new Map<object, Turn>(), isContended: false };
    queue.turns.set(call, turn);
    queue.isContended ||= isRetry;
    if (!this.#queues.has(path)) void this.#serve(path, queue);
  }

  leave(path: string, call: object): void {
    const turns = this.#queues.get(path)?.turns;
    turns?.get(call)?.end('left');
    turns?.delete(call);
  }

  /** Starts all attempts at once. In an outage, they would time out one after another. */
  startAll(path: string): void {
    for (const [call, turn] of this.#queues.get(path)?.turns ?? []) {
      turn.started.resolve(undefined);
      this.leave(path, call);
    }
  }

  async #serve(path: string, queue: Queue): Promise<void> {
    this.#queues.set(path, queue);
    let size = ROUND_SIZE.first;
    let losses = 0;
    while (queue.turns.size > 0) {
      const outcomes = await runRound(queue.turns.values(), size);
      size = outcomes.includes('conflict') ? 1 : Math.min(size * ROUND_SIZE.factor, ROUND_SIZE.max);
      losses = outcomes[0] === 'conflict' ? losses + 1 : 0;
      if (losses > 1)
        await delay(this.#clock, this.#random.unit() * backoff(BACKOFF_MS, losses - 1));
    }
    this.#queues.delete(path);
  }
}

async function runRound(turns: Iterable<Turn>, size: number): Promise<Outcome[]> {
  const outcomes: Promise<Outcome>[] = [];
  let previous: Awaited<Turn['started']['promise']>;
  for (const turn of turns) {
    if (previous !== undefined && !turn.canFollow) break;
    outcomes.push(turn.ended.promise);
    turn.started.resolve(previous);
    const bytes = await turn.passed.promise;
    if (bytes === undefined || bytes.length > FOLLOWED_BYTES_MAX || outcomes.length === size) break;
    previous = { turn, bytes: Buffer.from(bytes) };
  }
  return Promise.all(outcomes);
}
