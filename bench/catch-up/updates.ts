/** Updates of random keys through the members that are in service. */
import { randomInt } from 'node:crypto';
import type { EtcdClient } from '../clients/etcd-client';
import { runAtRate, runLoad, type Load } from '../harness/workload';
import { pairOf } from '../maintenance/data';

/** The size of one update. */
export const PUTS_PER_TXN = 10;
const COMPACTION_INTERVAL_MS = 30_000;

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
  readonly #stop = new AbortController();
  #compactions: NodeJS.Timeout | undefined;
  #sent = 0;
  #period = newPeriod();

  constructor(keys: number) {
    this.#keys = keys;
  }

  /** Compacts from time to time, until {@link stop}. */
  startCompactions(): void {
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
  async saturate(load: Load): Promise<Writes> {
    this.take();
    await runLoad(() => this.#write(), load);
    return this.take();
  }

  /** Writes at a fixed rate, which does not yield to a slow cluster, until {@link stop}. */
  async run(putsPerSecond: number): Promise<void> {
    await runAtRate(() => this.#write(), putsPerSecond / PUTS_PER_TXN, this.#stop.signal);
  }

  /** Ends a period, and begins the next. */
  take(): Writes {
    this.#endGap();
    const { startMs, puts, failures, gapMs } = this.#period;
    this.#period = newPeriod();
    return { putsPerSecond: (1000 * puts) / (performance.now() - startMs), failures, gapMs };
  }

  stop(): void {
    this.#stop.abort();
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
    const written = client.putAll([...numbers].map((number) => pairOf(number))).then(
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
