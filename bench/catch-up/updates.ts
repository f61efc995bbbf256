/** Updates of random keys through the members that are in service, with periodic compactions. */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EtcdClient } from '../clients/etcd-client';
import { runLoad } from '../harness/workload';
import { pairOf } from '../maintenance/data';

const PUTS_PER_TXN = 10;
const COMPACTION_INTERVAL_MS = 30_000;
/** Enough to saturate either store. */
const IN_FLIGHT = 24;

/** What the writers saw in a period. */
export interface Writes {
  readonly putsPerSecond: number;
  /** Transactions. */
  readonly failures: number;
  /** The longest time in which no member acknowledged one. */
  readonly gapMs: number;
}

/** The writers of one cluster, behind a load balancer that its operator controls. */
export class Updates {
  readonly #keys: number;
  /** The clients of the members in service, with their pending transactions. */
  readonly #pending = new Map<EtcdClient, Set<Promise<void>>>();
  readonly #compactions: NodeJS.Timeout;
  #sent = 0;
  #isStopped = false;
  #period = newPeriod();

  constructor(keys: number) {
    this.#keys = keys;
    // The next compaction makes up for one that fails.
    const compact = (): unknown => this.#nextClient().compact().catch(String);
    this.#compactions = setInterval(compact, COMPACTION_INTERVAL_MS);
  }

  add(client: EtcdClient): void {
    this.#pending.set(client, new Set());
  }

  /** Takes a member out of service, and waits for its pending transactions. */
  async drain(client: EtcdClient): Promise<void> {
    const pending = [...(this.#pending.get(client) ?? [])];
    this.#pending.delete(client);
    await Promise.all(pending);
  }

  /** Writes as fast as the cluster allows. */
  async saturate(seconds: number): Promise<Writes> {
    this.take();
    await runLoad(() => this.#write(), { inFlight: IN_FLIGHT, seconds });
    return this.take();
  }

  /** Writes at a fixed rate, which does not yield to a slow cluster, until {@link stop}. */
  async run(putsPerSecond: number): Promise<void> {
    for (let dueMs = performance.now(); !this.#isStopped;) {
      for (; dueMs <= performance.now(); dueMs += (1000 * PUTS_PER_TXN) / putsPerSecond) {
        void this.#write();
      }
      await sleep(Math.max(0, dueMs - performance.now()));
    }
  }

  /** Ends a period, and begins the next. */
  take(): Writes {
    this.#endGap();
    const { startMs, puts, failures, gapMs } = this.#period;
    this.#period = newPeriod();
    return { putsPerSecond: (1000 * puts) / (performance.now() - startMs), failures, gapMs };
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#compactions);
  }

  #nextClient(): EtcdClient {
    return [...this.#pending.keys()][this.#sent++ % this.#pending.size] as EtcdClient;
  }

  /** Never rejects. */
  async #write(): Promise<void> {
    const client = this.#nextClient();
    const pending = this.#pending.get(client);
    // A transaction must not put a key twice.
    const numbers = new Set<number>();
    while (numbers.size < PUTS_PER_TXN) numbers.add(randomInt(this.#keys));
    const written = client.putAll([...numbers].map(pairOf)).then(
      () => {
        this.#period.puts += PUTS_PER_TXN;
        this.#endGap();
      },
      () => void (this.#period.failures += 1),
    );
    pending?.add(written);
    await written;
    pending?.delete(written);
  }

  #endGap(): void {
    const period = this.#period;
    period.gapMs = Math.max(period.gapMs, performance.now() - period.lastMs);
    period.lastMs = performance.now();
  }
}

function newPeriod(): Record<'startMs' | 'lastMs' | 'puts' | 'failures' | 'gapMs', number> {
  const nowMs = performance.now();
  return { startMs: nowMs, lastMs: nowMs, puts: 0, failures: 0, gapMs: 0 };
}
