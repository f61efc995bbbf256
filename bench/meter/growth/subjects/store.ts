/** What the store's three interfaces have in common. */
import type { KeyRange, Revision, TxnKv } from '../../../../store/kv';
import type { Subject } from '../scene';

/** A store. Its cost includes the client if that is part of keelson. */
export interface Store extends Subject {
  readonly kv: TxnKv;
  /** Resolves, once the watch is open, with a function that ends it. */
  watch(
    target: KeyRange | { readonly key: Uint8Array },
    onEvents: (count: number) => void,
    startRevision?: Revision,
  ): Promise<() => void>;
  /** Waits for a lock, and resolves with a function that releases it. */
  lock(name: string): Promise<() => Promise<unknown>>;
  /** Stops it, and resolves when it serves again. */
  restart(): Promise<void>;
}

/** For leases and locks, none of which may expire or need a renewal during a trial. */
export const TTL_SECONDS = 3_600;
