/** A watch on a store in which every revision updates keys of its prefix. */
import { abortable } from '../../base/async/abortable';
import { Event } from '../../store/etcd/proto';
import type { Revision } from '../../store/kv';
import { EtcdClient } from '../clients/etcd-client';

const TIMEOUT_MS = 60_000;

/** What each revision contains. */
interface Expected {
  readonly events: number;
  readonly valueBytes: number;
  readonly prevKv: boolean;
}

/** Checks that every event arrives once, in order, and whole. */
export class CheckedWatch {
  readonly #client: EtcdClient;
  /** The last revision whose events have all arrived. */
  #revision: number;
  #events = 0;
  #error: Error | undefined;
  #onProgress: () => void = () => undefined;

  private constructor(client: EtcdClient, revision: number) {
    this.#client = client;
    this.#revision = revision;
  }

  /** Watches the first member for the updates after `revision`. */
  static async open(
    urls: readonly string[],
    prefix: Uint8Array,
    revision: number,
    expected: Expected,
  ): Promise<CheckedWatch> {
    const watch = new CheckedWatch(new EtcdClient(urls.slice(0, 1)), revision);
    const options = { startRevision: (revision + 1) as Revision, prevKv: expected.prevKv };
    await watch.#client.watch(prefix, 1, (events) => watch.#check(events, expected), options);
    return watch;
  }

  /** Waits for all events up to `revision`. Rejects if one was wrong, or they stop coming. */
  async reach(revision: number): Promise<void> {
    while (this.#error === undefined && this.#revision < revision) {
      const progress = new Promise<void>((resolve) => (this.#onProgress = resolve));
      await abortable(progress, AbortSignal.timeout(TIMEOUT_MS)).catch(() => {
        throw new Error(`The watch stopped at revision ${this.#revision} of ${revision}`);
      });
    }
    if (this.#error !== undefined) throw this.#error;
  }

  close(): void {
    this.#client.close();
  }

  #check(events: readonly Uint8Array[], expected: Expected): void {
    for (const event of events) {
      const { kv, prevKv } = Event.decode(event);
      const revision = this.#revision + 1;
      const pairs = expected.prevKv ? [kv, prevKv] : [kv];
      const isWhole = pairs.every((each) => each?.value.length === expected.valueBytes);
      if (
        !isWhole ||
        kv?.modRevision !== revision ||
        (prevKv && prevKv.version !== kv.version - 1)
      ) {
        this.#error ??= new Error(`An event of revision ${revision} is wrong or missing`);
      }
      if (++this.#events % expected.events === 0) this.#revision = revision;
    }
    this.#onProgress();
  }
}
