/** What is seen of the store's clients, in one form for both protocols and for all members. */
import type { KeyRange, Revision, Txn, TxnResult, WatchEvent } from '../kv';
import type { StoreOperation } from './contract';

/** A request. Every read and write of keys is described as a transaction. */
export type SeenCall =
  | { readonly kind: 'keys'; readonly txn: Txn }
  /** `startRevision` is 0 for a watch from now. */
  | { readonly kind: 'watch'; readonly range: KeyRange; readonly startRevision: Revision }
  | { readonly kind: 'grant'; readonly ttlSeconds: number }
  | { readonly kind: 'keep-alive' | 'revoke'; readonly leaseId: string };

/** What the store did for a request. A read's pairs may be left out, or lack their values. */
export type SeenResult =
  | { readonly kind: 'keys'; readonly result: TxnResult }
  /** The watch is open. One from now delivers what follows `revision`. */
  | { readonly kind: 'watch'; readonly revision: Revision }
  /** `ttlSeconds` is 0 if the lease no longer exists. */
  | { readonly kind: 'grant' | 'keep-alive'; readonly leaseId: string; readonly ttlSeconds: number }
  | { readonly kind: 'revoke'; readonly revision: Revision };

/** The error that a client is told. */
export interface SeenFailure {
  readonly code: string;
  readonly outcome: 'none' | 'unknown';
}

/**
 * One step. `id` joins a request with what follows it. The sightings of one request are in order,
 * but a `change` may come before or after the response of the write that made it.
 */
export type Sighting =
  | {
      readonly kind: 'request';
      readonly id: number;
      readonly client: string;
      readonly operation: StoreOperation;
      readonly call: SeenCall;
      /** Equal in each attempt of a write that the native client repeats by itself. */
      readonly writeId?: string;
    }
  /** A write whose response was lost has both. Neither is known if its member died. */
  | {
      readonly kind: 'response';
      readonly id: number;
      readonly result?: SeenResult;
      readonly failure?: SeenFailure;
      /** A fault has kept it back, so its client may have given up. */
      readonly wasHeld?: boolean;
    }
  /** The member has sent a watch everything up to `revision`. The client may not have got it. */
  | { readonly kind: 'watch-sent'; readonly id: number; readonly revision: Revision }
  /** Without `failure`, the client closed the watch or lost its connection. */
  | { readonly kind: 'watch-end'; readonly id: number; readonly failure?: SeenFailure }
  /** One revision of the store, with previous values. Revisions come in order, and none twice. */
  | { readonly kind: 'change'; readonly revision: Revision; readonly events: readonly WatchEvent[] }
  /** The changes up to `revision` were compacted before they could be seen. */
  | { readonly kind: 'changes-lost'; readonly revision: Revision };
