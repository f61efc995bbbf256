/** The writes of a power-cut trial. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../base/ports/random';
import type { Requests } from './connections';
import type { Batch } from './ledger';
import { CHECKED, type Trial } from './trial';

/** One step of a writer. `id` is unique in the trial. */
export type Write = (requests: Requests, id: number) => Promise<unknown>;

const WRITERS = 4;
const RETRY_MS = 20;
const BALLAST = 'b'.repeat(512 * 1024);
const DENSE_BALLAST = randomBytes(384 * 1024).toString('base64');

/** Concurrent writers, which enter what they do in the trial's ledger. */
export class Load {
  /** Steps that have succeeded since `during` began. */
  done = 0;
  readonly #trial: Trial;
  readonly #random: Random;
  readonly #deletable: string[] = [];
  #lastId = 0;
  #writers = 0;

  constructor(trial: Trial) {
    this.#trial = trial;
    this.#random = trial.random.fork('load');
  }

  /** Puts a few keys, or deletes some earlier ones. */
  readonly mixed: Write = async (requests, id) => {
    const random = this.#random;
    if (this.#deletable.length > 0 && random.unit() < 0.3) {
      const [prefix = ''] = this.#deletable.splice(random.below(this.#deletable.length), 1);
      return this.delete(requests, prefix);
    }
    const prefix = `${CHECKED}${id}/`;
    const value = Buffer.from(random.bytes(1 + random.below(600))).toString('hex');
    await this.put(requests, { prefix, count: 1 + random.below(6), value });
    this.#deletable.push(prefix);
  };

  /** Also adds half a MiB to the log and the history, which reads skip. */
  readonly heavy: Write = async (requests, id) => {
    await requests.put({ prefix: '/ballast/', count: 1, value: BALLAST });
    await this.mixed(requests, id);
  };

  /** Like `heavy`, but the tables grow as much, since the value does not compress. */
  readonly dense: Write = async (requests, id) => {
    await requests.put({ prefix: '/ballast/', count: 1, value: DENSE_BALLAST });
    await this.mixed(requests, id);
  };

  async put(requests: Requests, batch: Batch): Promise<void> {
    const acknowledge = this.#trial.ledger.put(batch);
    acknowledge(await requests.put(batch));
  }

  async delete(requests: Requests, prefix: string): Promise<void> {
    const acknowledge = this.#trial.ledger.delete(prefix);
    await requests.delete(prefix);
    acknowledge();
  }

  /** Repeats `write` on the ready machines while `work` runs. The last writes stay in flight. */
  async during(write: Write, work: () => Promise<unknown>): Promise<void> {
    const trial = this.#trial;
    const stop = new AbortController();
    const repeat = async (): Promise<void> => {
      this.#writers += 1;
      while (!stop.signal.aborted) {
        try {
          const connections = trial.connectionsTo(this.#random.pick(trial.machines));
          await write(this.#random.pick(connections), ++this.#lastId);
          this.done += 1;
        } catch {
          // The ledger allows for both outcomes.
          await sleep(RETRY_MS);
        }
      }
      this.#writers -= 1;
    };
    this.done = 0;
    for (let writer = 0; writer < WRITERS; writer++) void repeat();
    await work().finally(() => stop.abort());
  }

  /** Within `during`, waits until so many steps have succeeded. */
  reach(steps: number): Promise<void> {
    return this.#trial.until(`${steps} writes`, () => this.done >= steps);
  }

  /** Runs at least so many steps, and waits for the last ones. */
  async run(write: Write, steps: number): Promise<void> {
    await this.during(write, () => this.reach(steps));
    await this.#trial.until('the last responses', () => this.#writers === 0);
  }
}
