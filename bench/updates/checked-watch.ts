/** A watch with previous values, on a store in which each revision is one update of its prefix. */
import { abortable } from '../../base/async/abortable';
import { Event } from '../../store/etcd/proto';
import type { Revision } from '../../store/kv';
import { EtcdClient } from '../clients/etcd-client';

const TIMEOUT_MS = 60_000;

/** Checks that every event arrives once, in order, and with both of its values. */
export class CheckedWatch {
  readonly #client: EtcdClient;
  #revision: number;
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
    valueBytes: number,
  ): Promise<CheckedWatch> {
    const watch = new CheckedWatch(new EtcdClient(urls.slice(0, 1), 1), revision);
    const options = { startRevision: (revision + 1) as Revision, prevKv: true };
    await watch.#client.watch(prefix, 1, (events) => watch.#check(events, valueBytes), options);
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

  #check(events: readonly Uint8Array[], valueBytes: number): void {
    for (const event of events) {
      const { kv, prevKv } = Event.decode(event);
      this.#revision += 1;
      const isWhole = kv?.value.length === valueBytes && prevKv?.value.length === valueBytes;
      if (isWhole && kv.modRevision === this.#revision && prevKv.version === kv.version - 1)
        continue;
      this.#error ??= new Error(`The event of revision ${this.#revision} is wrong or missing`);
    }
    this.#onProgress();
  }
}
