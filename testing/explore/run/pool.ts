/**
 * Decides which run starts next, and as which job. Runs mostly wait, so the pool can hold more of
 * them than may be active at once.
 */
import type { RunScenario } from '../model/run-request';

/** A plan's first run, a run that checks a result, or one that waits out `retryDelay`. */
export type RunKind = 'plan' | 'check' | 'long';

/** The limits of a pool, and how it runs a scenario. */
export interface PoolOptions {
  /** How many runs may exist at once. */
  readonly size: number;
  /** No run starts while this many are not idle. */
  readonly activeMax: number;
  /** Jobs count from 1. A run reports whenever it becomes idle or active. */
  readonly runnerOf: (job: number, onIdle: (isIdle: boolean) => void) => RunScenario;
}

interface Job {
  readonly number: number;
  readonly kind: RunKind;
  isIdle: boolean;
}

/** The jobs of one exploration. */
export class RunPool {
  readonly #options: PoolOptions;
  readonly #jobs = new Set<Job>();
  readonly #queues: Record<RunKind, ((job: Job) => void)[]> = { plan: [], check: [], long: [] };
  #size: number;

  constructor(options: PoolOptions) {
    this.#options = options;
    this.#size = options.size;
  }

  get size(): number {
    return this.#size;
  }

  /** From now on, only job 1 runs. */
  serialize(): void {
    this.#size = 1;
  }

  /** Calls `work` when its turn has come. It must not wait for another use of the pool. */
  async use<Result>(kind: RunKind, work: (run: RunScenario) => Promise<Result>): Promise<Result> {
    const job = await new Promise<Job>((resolve) => {
      this.#queues[kind].push(resolve);
      this.#dispatch();
    });
    const onIdle = (isIdle: boolean): void => {
      job.isIdle = isIdle;
      this.#dispatch();
    };
    try {
      return await work(this.#options.runnerOf(job.number, onIdle));
    } finally {
      this.#jobs.delete(job);
      this.#dispatch();
    }
  }

  #dispatch(): void {
    for (let kind = this.#nextKind(); kind !== undefined; kind = this.#nextKind()) {
      const taken = new Set([...this.#jobs].map(({ number }) => number));
      let number = 1;
      while (taken.has(number)) number += 1;
      const job = { number, kind, isIdle: false };
      this.#jobs.add(job);
      this.#queues[kind].shift()?.(job);
    }
  }

  /** While plans are left, long runs get at most half of the jobs. */
  #nextKind(): RunKind | undefined {
    const jobs = [...this.#jobs];
    const active = jobs.filter(({ isIdle }) => !isIdle).length;
    if (jobs.length >= this.#size || active >= this.#options.activeMax) return undefined;
    const long = jobs.filter(({ kind }) => kind === 'long').length;
    const order: readonly RunKind[] =
      long + 1 <= this.#size / 2 ? ['check', 'long', 'plan'] : ['check', 'plan', 'long'];
    return order.find((kind) => this.#queues[kind].length > 0);
  }
}
