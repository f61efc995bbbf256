/** Updates of random keys as Kubernetes makes them: a read, and a write if the key is unchanged. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { COMPARE_TARGETS, KV } from '../../store/etcd/proto';
import type { EtcdClient } from '../clients/etcd-client';
import { keyOf, valueOf } from './model';

const WRITERS = 16;
const RETRY_MS = 100;

/** What the writers saw in a period. */
export interface UpdatePeriod {
  count: number;
  failures: number;
  /** The longest time in which no update was acknowledged. */
  gapMs: number;
}

/** The writers. Each has its own keys, and repeats an update until it knows the outcome. */
export class GuardedUpdates {
  /** How often each key has been updated. */
  readonly counts: Uint32Array;
  readonly #client: EtcdClient;
  readonly #first: number;
  #writers: Promise<unknown> = Promise.resolve();
  #isRunning = false;
  #period: UpdatePeriod = { count: 0, failures: 0, gapMs: 0 };
  #lastMs = performance.now();

  /** The keys before `first` are left alone. */
  constructor(client: EtcdClient, first: number, keys: number) {
    this.counts = new Uint32Array(keys);
    this.#client = client;
    this.#first = first;
  }

  /** The rate is an upper bound. A wrong value ends the process. */
  start(perSecond: number): void {
    this.#isRunning = true;
    const write = async (writer: number): Promise<void> => {
      const slots = Math.floor((this.counts.length - this.#first) / WRITERS);
      while (this.#isRunning) {
        const number = this.#first + randomInt(slots) * WRITERS + writer;
        await Promise.all([this.#update(number), sleep((1000 * WRITERS) / perSecond)]);
      }
    };
    this.#writers = Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#writers;
  }

  /** Ends a period, and begins the next. */
  take(): UpdatePeriod {
    if (this.#isRunning) this.#endGap();
    const period = this.#period;
    this.#period = { count: 0, failures: 0, gapMs: 0 };
    return period;
  }

  async #update(number: number): Promise<void> {
    const key = keyOf(number);
    const before = this.counts[number] as number;
    const value = valueOf(number, before + 1);
    const failed = (): Promise<undefined> => {
      this.#period.failures += 1;
      return sleep(RETRY_MS, undefined);
    };
    for (let wasSent = false; ;) {
      const read = await this.#client.ask(KV.range, { key }).catch(failed);
      if (read === undefined) continue;
      const [found] = read.kvs;
      if (wasSent && found !== undefined && value.equals(found.value)) break;
      if (found === undefined || !valueOf(number, before).equals(found.value)) {
        throw new Error(`Key ${number} is wrong after ${before} updates`);
      }
      wasSent = true;
      const compare = [{ key, target: COMPARE_TARGETS.MOD, modRevision: found.modRevision }];
      const txn = { compare, success: [{ requestPut: { key, value } }] };
      if ((await this.#client.ask(KV.txn, txn).catch(failed))?.succeeded === true) break;
    }
    this.counts[number] = before + 1;
    this.#period.count += 1;
    this.#endGap();
  }

  #endGap(): void {
    this.#period.gapMs = Math.max(this.#period.gapMs, performance.now() - this.#lastMs);
    this.#lastMs = performance.now();
  }
}
