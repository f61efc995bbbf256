/**
 * What the log carries: the closed union of replicated commands, and what applying each gives
 * (spec: store 3.2). Apply is a function of the log alone (S2), so a command holds everything that
 * decides about its effect. Optimistic puts and deletes are transactions (`optimistic.ts`).
 */
import type { Alarm } from '../alarm';
import type { AuthChange, Caller } from '../auth';
import type { KeyRange, KeyValue, Revision, Txn, TxnResult } from '../kv';
import type { StoreError } from '../errors';
import type { WriteOutcome } from '../mvcc';
import type { Session, WriteId } from '../write-id';

/** Which member asked, in which of its lives, and which of its requests: never used twice. */
export interface RequestId {
  readonly memberId: string;
  /** Rises with each start of the member. */
  readonly incarnation: number;
  readonly counter: number;
}

/** A lease and the seconds it had left when that was recorded. */
export interface LeaseCheckpoint {
  readonly leaseId: string;
  readonly remainingSeconds: number;
}

/** A member as a change of the membership introduces it. */
export interface OfferedMember {
  readonly memberId: string;
  readonly name: string;
  readonly address: string;
}

/** What a command does, without who asked. */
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
  | { readonly kind: 'txn'; readonly txn: Txn }
  /** Sets the compact revision and nothing else; records are removed later (spec: store 2.4). */
  | { readonly kind: 'compact'; readonly revision: Revision }
  /** The front draws a 63-bit id; if it exists, `STORE_LEASE_EXISTS` and the front draws again. */
  | { readonly kind: 'leaseGrant'; readonly leaseId: string; readonly ttlSeconds: number }
  /** By a client. */
  | { readonly kind: 'leaseRevoke'; readonly leaseId: string }
  /** By the leader: counts only if `term` is the term of the entry that carries it (S40). */
  | { readonly kind: 'leaseExpire'; readonly leaseIds: readonly string[]; readonly term: number }
  /** By the leader, as `leaseExpire`: what a new leader starts from (S41). */
  | {
      readonly kind: 'leaseCheckpoint';
      readonly checkpoints: readonly LeaseCheckpoint[];
      readonly term: number;
    }
  /** Goes with a change of the configuration, as its context: who the new members are. */
  | { readonly kind: 'memberChange'; readonly members: readonly OfferedMember[] }
  /** A member is found elsewhere from now on; its role is not touched (R58). */
  | { readonly kind: 'memberMove'; readonly memberId: string; readonly address: string }
  /** First contact with a member, or with a later start of it (R66). */
  | {
      readonly kind: 'logId';
      readonly memberId: string;
      readonly logId: string;
      readonly incarnation: number;
    }
  /** Raises an alarm, or clears it (S27, S52). */
  | { readonly kind: 'alarm'; readonly isRaised: boolean; readonly alarm: Alarm }
  /** Users and roles. */
  | { readonly kind: 'auth'; readonly change: AuthChange }
  /** Adds a client to the session table (S54). */
  | { readonly kind: 'openSession'; readonly token: number; readonly sessionsMax: number };

/** The client behind a command. */
export interface CommandOrigin {
  /** Whose rights count (S51); absent for members and the store's own clients. */
  readonly caller?: Caller;
  /** Present if the client may repeat the write (S54). */
  readonly writeId?: WriteId | undefined;
}

/** One replicated command. */
export type Command = CommandBody & CommandOrigin & { readonly requestId: RequestId };

/** What applying a command gave. A refused command changed nothing, on any member. */
export type CommandResult =
  | {
      readonly kind: 'put';
      readonly revision: Revision;
      /** Only if asked for. */
      readonly previous: KeyValue | undefined;
    }
  | {
      readonly kind: 'deleteRange';
      readonly revision: Revision;
      readonly deleted: number;
      readonly previous: readonly KeyValue[];
    }
  | { readonly kind: 'txn'; readonly result: TxnResult }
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
      /** Those that existed and are gone now; none if the term did not fit. */
      readonly expired: readonly string[];
    }
  | { readonly kind: 'leaseCheckpoint'; readonly revision: Revision }
  /** Of `memberChange`, `memberMove` and `logId`. */
  | { readonly kind: 'member'; readonly revision: Revision }
  | { readonly kind: 'alarm'; readonly revision: Revision }
  | { readonly kind: 'auth'; readonly revision: Revision }
  | { readonly kind: 'openSession'; readonly revision: Revision; readonly session: Session }
  /** An earlier entry has applied the same write, and this one changed nothing. */
  | { readonly kind: 'repeat'; readonly outcome: WriteOutcome }
  | { readonly kind: 'failed'; readonly revision: Revision; readonly error: StoreError };
