/** One grant of a store lease, and its key. Every request for it is recorded. */
import { isStoreError, type LeaseClocks, type TxnKv } from '../../../store';
import type { LeaseRecord } from '../history/record';
import type { Stage } from './workload';

/** What a holder learns about the leader that got its renewal. */
export type Arrival = Pick<LeaseRecord, 'term' | 'arrivedMs'>;

type Recorder = Pick<Stage, 'nowMs' | 'notebook'>;

interface Client {
  readonly client: string;
  readonly kv: TxnKv;
}

interface LeaseResponse {
  readonly revision: number;
  readonly ttlSeconds?: number;
}

/** Each request resolves with whether the lease has time left, and tolerates store errors. */
export class LeaseHolder {
  readonly key: string;
  /** Empty until the store has chosen it. */
  leaseId: string;
  /** When the last acknowledged TTL runs out. */
  deadlineMs = 0;
  /** The error of the last request; empty if it had none. */
  error = '';
  readonly #stage: Recorder;
  readonly #client: Client;

  constructor(stage: Recorder, client: Client, key: string, leaseId = '') {
    this.#stage = stage;
    this.#client = client;
    this.key = key;
    this.leaseId = leaseId;
  }

  grant(ttlSeconds: number): Promise<boolean> {
    const { leaseId } = this;
    return this.ask('grant', async () => {
      const grant = await this.#client.kv.grantLease(ttlSeconds, leaseId === '' ? {} : { leaseId });
      this.leaseId = grant.leaseId;
      return grant;
    });
  }

  renew(at: LeaseClocks = this.#client.kv): Promise<boolean> {
    return this.ask('renew', () => at.keepAliveLease(this.leaseId));
  }

  revoke(): Promise<boolean> {
    return this.ask('revoke', () => this.#client.kv.revokeLease(this.leaseId));
  }

  /** Sends and records a request. `witness` runs beside it, and gets its end as a promise. */
  async ask(
    action: LeaseRecord['action'],
    request: () => Promise<LeaseResponse>,
    witness?: (ended: Promise<unknown>) => Promise<Arrival | undefined>,
  ): Promise<boolean> {
    const { nowMs, notebook } = this.#stage;
    const startMs = nowMs();
    this.error = '';
    const ended = request().catch((failure: unknown): LeaseResponse => {
      if (!isStoreError(failure)) throw failure;
      this.error = failure.code;
      return { revision: 0 };
    });
    const [{ revision, ttlSeconds = 0 }, arrival] = await Promise.all([ended, witness?.(ended)]);
    const { leaseId, key, error } = this;
    const ttlMs = ttlSeconds * 1_000;
    const call = { client: this.#client.client, startMs, endMs: nowMs(), error };
    const { term = 0, arrivedMs = 0 } = arrival ?? {};
    notebook.add({
      kind: 'lease',
      ...call,
      action,
      leaseId,
      ttlMs,
      key,
      revision,
      term,
      arrivedMs,
    });
    if (ttlMs > 0) this.deadlineMs = startMs + ttlMs;
    return ttlMs > 0;
  }
}
