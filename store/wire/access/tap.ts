/**
 * The one point at which both protocols let faults and findings see a client's requests. A member
 * without faults has no {@link Taps}, and `store/faults/member` implements them.
 */
import type { CertifiedNames } from '../../../base/tls';
import type { StoreError } from '../../errors';
import type { KeyRange, Operation, Revision } from '../../kv';
import type { WatchHandle, WatchSource } from '../server/watch-source';

/** Who sends requests, over a connection or in a call. */
export interface TapClient {
  readonly protocol: 'native' | 'etcd';
  /** The user that has logged in, if any. */
  user(): string | undefined;
  readonly certificate: Partial<CertifiedNames> | undefined;
  /** How a native client names itself. */
  readonly program?: string | undefined;
  /** Whether it can no longer get a response. */
  isGone(): boolean;
}

/** A watch that is seen. It is a valid handle before it is opened. */
export interface TappedWatch extends WatchHandle, Pick<WatchSource, 'openWatch'> {
  /** Resolves when it may be opened, with false if it was closed meanwhile. */
  readonly admitted: Promise<boolean>;
}

/** Stands between one client and the store. */
export interface Tap {
  /** A `UserStore` or `ServedStore` whose requests for keys and leases are seen. */
  around<Store extends object>(store: Store): Store;
  /** Sees one read that the caller serves in steps, or from a cache. It may return a list. */
  read<Result extends object>(
    operation: Extract<Operation, { readonly kind: 'range' }>,
    read: () => Promise<Result>,
  ): Promise<Result>;
  /** Announces a watch. `disconnect` must end it as the loss of its connection would. */
  watch(
    range: KeyRange,
    startRevision: Revision,
    disconnect: (error: StoreError) => void,
  ): TappedWatch;
}

/** Returns a client's tap, or undefined for keelson's own clients. */
export type Taps = (client: TapClient) => Tap | undefined;
