/**
 * What travels between a client and a replica, as values. `codec/` maps them to the messages of
 * `kv-wire.proto` and back.
 */
import type {
  KeyRange,
  KeyValue,
  LeaseList,
  LeaseTimeToLive,
  MemberStatus,
  Revision,
  Selection,
  TransferResult,
  Txn,
  TxnResult,
  WatchEvent,
  WatchFilter,
} from '../kv';
import type { MemberAddress, MemberList } from '../membership';
import type { Session, WriteAttempt } from '../write-id';

/** Raised when old and new cannot talk any more; both ends must have the same. */
export const PROTOCOL_VERSION = 1;

/** How a read is made. */
export interface WireRead {
  readonly revision: Revision;
  readonly serializable: boolean;
  /** The newest revision the client has seen: a serializable answer must not be older (S50). */
  readonly seenRevision: Revision;
}

/** What a client asks for, once its number is taken off. */
export type ClientBody =
  | { readonly kind: 'get'; readonly key: Uint8Array; readonly read: WireRead }
  | {
      readonly kind: 'list';
      readonly range: KeyRange;
      readonly read: WireRead;
      readonly limit: number;
      readonly keysOnly: boolean;
      readonly withCount: boolean;
      readonly acceptsParts?: boolean;
      readonly selection?: Selection;
    }
  | { readonly kind: 'count'; readonly range: KeyRange; readonly read: WireRead }
  | {
      readonly kind: 'optimisticPut';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly expectedModRevision: Revision;
      readonly leaseId: string;
    }
  | {
      readonly kind: 'optimisticDelete';
      readonly key: Uint8Array;
      readonly expectedModRevision: Revision;
    }
  | { readonly kind: 'txn'; readonly txn: Txn }
  | { readonly kind: 'compact'; readonly revision: Revision }
  | { readonly kind: 'currentRevision' }
  /** Without an id, `NO_ID`, the replica draws one. */
  | { readonly kind: 'grantLease'; readonly ttlSeconds: number; readonly leaseId: string }
  | { readonly kind: 'revokeLease'; readonly leaseId: string }
  | {
      readonly kind: 'keepAliveLease';
      readonly leaseId: string;
      /** Asked by a member of the one it takes for the leader: answer here or refuse. */
      readonly atLeader: boolean;
    }
  | {
      readonly kind: 'leaseTimeToLive';
      readonly leaseId: string;
      readonly withKeys: boolean;
      /** As for `keepAliveLease`. */
      readonly atLeader: boolean;
    }
  | { readonly kind: 'leaseList'; readonly atLeader: boolean }
  /** Only to a replica whose hello has `hasSessions`. */
  | { readonly kind: 'openSession' }
  | { readonly kind: 'status' }
  | { readonly kind: 'ping' }
  | {
      readonly kind: 'watch';
      readonly range: KeyRange;
      readonly startRevision: Revision;
      readonly filter: Required<WatchFilter>;
      /** The client gives parts on as they come: they wait for room in its window. */
      readonly fragments: boolean;
    }
  | { readonly kind: 'cancelWatch' }
  | { readonly kind: 'credit'; readonly bytes: number }
  | { readonly kind: 'progress'; readonly watchIds: readonly number[] }
  /** Without a target to whom the leader thinks best. Only the leader can. */
  | { readonly kind: 'transferLeadership'; readonly targetId: string | undefined }
  | { readonly kind: 'memberList' }
  | ({ readonly kind: 'memberAdd' } & MemberAddress)
  | { readonly kind: 'memberPromote'; readonly memberId: string }
  | { readonly kind: 'memberRemove'; readonly memberId: string }
  | { readonly kind: 'memberMove'; readonly memberId: string; readonly address: string }
  /** Only a member that rebuilds its state asks for the sessions: a backup has none. */
  | {
      readonly kind: 'openSnapshot';
      readonly serializable: boolean;
      readonly withSessions?: boolean;
    }
  /** The next piece of what was opened on this connection. */
  | { readonly kind: 'readSnapshot' };

/** One message of a client: its number, and what is asked. */
export interface ClientMessage extends WriteAttempt {
  readonly id: number;
  readonly body: ClientBody;
}

/** A failure as it travels; code and details make it whole again at the other end. */
export interface WireFailure {
  readonly code: string;
  readonly message: string;
  readonly details: Readonly<Record<string, string | number>>;
}

/** A replica's term, and the leader that it knows in that term. */
export interface LeaderView {
  readonly term: number;
  readonly leaderId: string | undefined;
}

/** What a replica says. */
export type ServerBody =
  | {
      readonly kind: 'hello';
      readonly protocolVersion: number;
      readonly clusterId: string;
      readonly memberId: string;
      readonly hasLeader: boolean;
      /** Older releases send none of these. */
      readonly hasSessions?: boolean;
      readonly electionTimeoutMs?: number;
      readonly leaderView?: LeaderView;
    }
  | { readonly kind: 'health'; readonly hasLeader: boolean; readonly leaderView?: LeaderView }
  /** Without a session while some member is not known to support them (S57). */
  | { readonly kind: 'session'; readonly session: Session | undefined }
  | { readonly kind: 'failure'; readonly failure: WireFailure }
  | { readonly kind: 'get'; readonly revision: Revision; readonly keyValue: KeyValue | undefined }
  | {
      readonly kind: 'list';
      readonly revision: Revision;
      readonly keyValues: readonly KeyValue[];
      readonly more: boolean;
      readonly count: number | undefined;
      readonly offset?: number;
    }
  | { readonly kind: 'listPart'; readonly offset: number; readonly keyValues: readonly KeyValue[] }
  | { readonly kind: 'count'; readonly revision: Revision; readonly count: number }
  | {
      readonly kind: 'optimistic';
      readonly revision: Revision;
      readonly succeeded: boolean;
      /** What was there before, or is there instead. */
      readonly keyValue: KeyValue | undefined;
    }
  | { readonly kind: 'txn'; readonly result: TxnResult }
  | { readonly kind: 'revision'; readonly revision: Revision }
  | {
      readonly kind: 'lease';
      readonly revision: Revision;
      readonly leaseId: string;
      readonly ttlSeconds: number;
    }
  | { readonly kind: 'leaseTimeToLive'; readonly lease: LeaseTimeToLive }
  | { readonly kind: 'leaseList'; readonly list: LeaseList }
  | { readonly kind: 'status'; readonly status: MemberStatus }
  | { readonly kind: 'pong' }
  | { readonly kind: 'watchStarted'; readonly startRevision: Revision }
  | {
      readonly kind: 'events';
      readonly revision: Revision;
      readonly events: readonly WatchEvent[];
      readonly more: boolean;
      /** All that get these events. */
      readonly watchIds: readonly number[];
    }
  | {
      readonly kind: 'progress';
      readonly revision: Revision;
      readonly watchIds: readonly number[];
    }
  | { readonly kind: 'watchEnded'; readonly failure: WireFailure | undefined }
  | { readonly kind: 'transfer'; readonly result: TransferResult }
  /** Also unasked, with the number 0, when they change. */
  | { readonly kind: 'members'; readonly list: MemberList }
  /** Its header, then piece after piece; an empty one is the end. */
  | { readonly kind: 'snapshot'; readonly revision: Revision; readonly bytes: Uint8Array }
  /** The replica stops: whatever is new goes elsewhere. Answers still come. */
  | { readonly kind: 'goodbye' };

/** One message of a replica: what it answers (0: nothing), and what it says. */
export interface ServerMessage {
  readonly id: number;
  readonly body: ServerBody;
}
