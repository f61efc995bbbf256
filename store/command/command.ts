/**
 * The closed union of commands in the Raft log, and their results. Apply is a function of the log
 * alone (S2), so a command contains everything that determines its effect. Optimistic puts and
 * deletes are transactions (`optimistic.ts`).
 */
import type { Alarm } from '../alarm';
import type { AuthChange, Caller } from '../auth';
import type { KeyRange, KeyValue, Revision, Txn, TxnResult } from '../kv';
import type { StoreError } from '../errors';
import type { WriteOutcome } from '../mvcc';
import type { Session, WriteId } from '../write-id';

/**
 * Identifies a proposal by member, incarnation and counter. Never reused. Counter 0 identifies
 * none: it is for membership changes, and for the leader's own lease commands.
 */
export interface RequestId {
  readonly memberId: string;
  /** Increases with each start of the member. */
  readonly incarnation: number;
  readonly counter: number;
}

/** A lease and the seconds it had left when that was recorded. */
export interface LeaseCheckpoint {
  readonly leaseId: string;
  readonly remainingSeconds: number;
}

/** The identity and address of a member that a membership change adds. */
export interface OfferedMember {
  readonly memberId: string;
  readonly name: string;
  readonly address: string;
}

/** A command without its request ID and origin. */
export type CommandBody =
  | {
      readonly kind: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** `NO_ID` for none. */
      readonly leaseId: string;
      readonly withPrevious: boolean;
    }
  | { readonly kind: 'deleteRange'; readonly range: KeyRange; readonly withPrevious: boolean }
  | {
      readonly kind: 'txn';
      readonly txn: Txn;
      /** Passes the `noSpace` alarm (S59). */
      readonly isQuotaExempt?: true;
    }
  /** Only sets the compact revision. The compactor removes the records later. */
  | { readonly kind: 'compact'; readonly revision: Revision }
  /** Moves a restored state to `revision`. Ignored unless the state is still at `from` (S97). */
  | { readonly kind: 'raiseRevision'; readonly from: Revision; readonly revision: Revision }
  /** The proposer picks a random 63-bit ID, and picks another after `STORE_LEASE_EXISTS`. */
  | { readonly kind: 'leaseGrant'; readonly leaseId: string; readonly ttlSeconds: number }
  /** Requested by a client. */
  | { readonly kind: 'leaseRevoke'; readonly leaseId: string }
  /** Proposed by the leader. Ignored unless `term` is the term of its log entry (S40). */
  | { readonly kind: 'leaseExpire'; readonly leaseIds: readonly string[]; readonly term: number }
  /** Remaining TTLs for the next leader to resume from (S41). Fenced like `leaseExpire`. */
  | {
      readonly kind: 'leaseCheckpoint';
      readonly checkpoints: readonly LeaseCheckpoint[];
      readonly term: number;
    }
  /** The context of a configuration change: the added member, and those that get URLs (S60). */
  | { readonly kind: 'memberChange'; readonly members: readonly OfferedMember[] }
  /** Changes a member's address, but not its role (R58). */
  | { readonly kind: 'memberMove'; readonly memberId: string; readonly address: string }
  /** Records the first contact with a member, or with a later incarnation of it (R66). */
  | {
      readonly kind: 'logId';
      readonly memberId: string;
      readonly logId: string;
      readonly incarnation: number;
    }
  /** Raises an alarm, or clears it (S27, S52). */
  | { readonly kind: 'alarm'; readonly isRaised: boolean; readonly alarm: Alarm }
  | { readonly kind: 'auth'; readonly change: AuthChange }
  /** Adds a client to the session table (S54). */
  | { readonly kind: 'openSession'; readonly token: number; readonly sessionsMax: number };

/** The client behind a command. */
export interface CommandOrigin {
  /** The user to authorize (S51). Absent for members and native clients. */
  readonly caller?: Caller | undefined;
  /** Present if the client may repeat the write (S54). */
  readonly writeId?: WriteId | undefined;
}

/** One replicated command. */
export type Command = CommandBody & CommandOrigin & { readonly requestId: RequestId };

/** The result of applying a command. A rejected command changes nothing on any member. */
export type CommandResult =
  | {
      readonly kind: 'put';
      readonly revision: Revision;
      /** Only with `withPrevious`. */
      readonly previous: KeyValue | undefined;
    }
  | {
      readonly kind: 'deleteRange';
      readonly revision: Revision;
      readonly deleted: number;
      readonly previous: readonly KeyValue[];
    }
  | { readonly kind: 'txn'; readonly result: TxnResult }
  /** Also the result of `raiseRevision`. */
  | { readonly kind: 'compact'; readonly revision: Revision }
  | {
      readonly kind: 'leaseGrant';
      readonly revision: Revision;
      readonly leaseId: string;
      readonly ttlSeconds: number;
    }
  | { readonly kind: 'leaseRevoke'; readonly revision: Revision; readonly deleted: number }
  | {
      readonly kind: 'leaseExpire';
      readonly revision: Revision;
      /** The leases that were removed. Empty if the term did not match. */
      readonly expired: readonly string[];
    }
  | { readonly kind: 'leaseCheckpoint'; readonly revision: Revision }
  /** The result of `memberChange`, `memberMove` and `logId`. */
  | { readonly kind: 'member'; readonly revision: Revision }
  | { readonly kind: 'alarm'; readonly revision: Revision }
  | { readonly kind: 'auth'; readonly revision: Revision }
  | { readonly kind: 'openSession'; readonly revision: Revision; readonly session: Session }
  /** An earlier entry has applied the same write, and this one changed nothing. */
  | { readonly kind: 'repeat'; readonly outcome: WriteOutcome }
  | { readonly kind: 'failed'; readonly revision: Revision; readonly error: StoreError };
