/** Writers of new keys. Each has one put in flight at most, and starts one per interval at most. */
import { randomBytes } from 'node:crypto';
import { KV } from '../../store/etcd/proto';
import { LoadConnection } from '../etcd/load-connection';
import { groupKey } from '../harness/keys';

/** The size and pace of a load. */
export interface WriterOptions {
  readonly valueBytes: number;
  readonly writers: number;
  /** 0: a writer sends its next put at once. */
  readonly intervalMs: number;
}

/** The deadline of a put. A later response does not count. */
const TIMEOUT_SECONDS = 10;
const CONNECTIONS_PER_MEMBER = 4;
const TICK_MS = 5;

/** A running load, spread over all members. */
export class Writers {
  acknowledged = 0;
  /** Rejected, timed out or acknowledged too late. */
  failed = 0;
  /** Rejects if a connection fails. */
  readonly broken: Promise<never>;
  readonly #intervalMs: number;
  readonly #value: Buffer;
  readonly #connections: readonly LoadConnection[];
  /** How many writers send their next put in each tick. */
  readonly #due = new Map<number, number>();
  readonly #timer: NodeJS.Timeout;
  #tick = Math.floor(performance.now() / TICK_MS);
  #sent = 0;
  #onIdle: (() => void) | undefined;

  constructor(urls: readonly string[], { valueBytes, writers, intervalMs }: WriterOptions) {
    let fail: (error: Error) => void = () => undefined;
    this.broken = new Promise((_resolve, reject) => (fail = reject));
    this.#intervalMs = intervalMs;
    this.#value = Buffer.from(KV.put.request.encode({ value: randomBytes(valueBytes) }));
    this.#connections = Array.from({ length: CONNECTIONS_PER_MEMBER }, () =>
      urls.map((url) => new LoadConnection(url, KV.put.path, fail, `${TIMEOUT_SECONDS}S`)),
    ).flat();
    const startMs = performance.now();
    for (let i = 0; i < writers; i++) this.#sendAt(startMs + (i / writers) * intervalMs);
    this.#timer = setInterval(() => this.#sendDue(), TICK_MS);
  }

  /** Starts no more puts, and resolves when all have their response. */
  finish(): Promise<void> {
    clearInterval(this.#timer);
    return new Promise((resolve) => {
      this.#onIdle = resolve;
      if (this.#sent === this.acknowledged + this.failed) resolve();
    });
  }

  close(): void {
    clearInterval(this.#timer);
    for (const connection of this.#connections) connection.close();
  }

  #sendAt(atMs: number): void {
    const tick = Math.max(this.#tick, Math.floor(atMs / TICK_MS));
    this.#due.set(tick, (this.#due.get(tick) ?? 0) + 1);
  }

  #sendDue(): void {
    for (; this.#tick * TICK_MS <= performance.now(); this.#tick++) {
      for (let left = this.#due.get(this.#tick) ?? 0; left > 0; left--) this.#send();
      this.#due.delete(this.#tick);
    }
  }

  #send(): void {
    const sentMs = performance.now();
    const key = KV.put.request.encode({ key: groupKey('overload', this.#sent) });
    const connection = this.#connections[this.#sent++ % this.#connections.length];
    connection?.call(key, (bytes) => this.#ended(sentMs, bytes > 0), this.#value);
  }

  #ended(sentMs: number, isSuccess: boolean): void {
    const nowMs = performance.now();
    if (isSuccess && nowMs - sentMs <= TIMEOUT_SECONDS * 1_000) this.acknowledged += 1;
    else this.failed += 1;
    if (this.#onIdle !== undefined) {
      if (this.#sent === this.acknowledged + this.failed) this.#onIdle();
    } else if (nowMs - sentMs >= this.#intervalMs) this.#send();
    else this.#sendAt(sentMs + this.#intervalMs);
  }
}
