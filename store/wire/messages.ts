/**
 * What travels between a client and a replica, as values. `codec/` maps them to the messages of
 * `kv-wire.proto` and back.
 */
import type { QuotaExemption } from '../alarm';
import type {
  KeyRange,
  KeyValue,
  LeaseList,
  LeaseTimeToLive,
  Revision,
  Selection,
  Txn,
  TxnResult,
  WatchEvent,
  WatchFilter,
} from '../kv';
import type { MemberStatus, TransferResult } from '../member-status';
import type { LoadReport } from '../load/load-monitor';
import type { MemberAddress, MemberList } from '../membership';
import type {
  Reach,
  RetainedEventsPage,
  RetainedEventsRequest,
  RetainedListRequest,
} from '../retained';
import type { SizesPage, SizesRequest } from '../version-size';
import type { Session, WriteAttempt } from '../write-id';

/** Incremented on an incompatible change. Both ends must have the same version. */
export const PROTOCOL_VERSION = 1;

/** The revision and consistency of a read. */
export interface WireRead {
  readonly revision: Revision;
  readonly serializable: boolean;
  /** The newest revision the client has seen. A serializable read must not be older (S50). */
  readonly seenRevision: Revision;
}

/** Who a client is. Without a user, its certificate counts. */
export interface Login {
  readonly user: string;
  readonly password: string;
  readonly isMember: boolean;
  /** The caller is an empty member that replaces itself, and no administrator (S89). */
  readonly isHealing?: boolean;
}

/** The key to take a turn on, and those that the client expects to write. */
export interface TurnKeys {
  readonly key: Uint8Array;
  readonly otherKeys: readonly Uint8Array[];
}

/** The keys of a claim. */
export interface ClaimedKeys {
  /** The keys that its caller expects to update. */
  readonly keys: readonly Uint8Array[];
  /** The keys that it expects only to read, which other claims may read at the same time. */
  readonly readKeys?: readonly Uint8Array[];
}

/** The keys that a turn reserves on all members, and for how long after the response. */
export interface ClaimRequest extends ClaimedKeys {
  readonly holdMs: number;
}

/** The response to a request for a turn or a claim. */
export interface TurnGrant {
  readonly isGranted: boolean;
  /** An older claim has had one of the claim's keys since the previous response. */
  readonly wasOvertaken?: boolean;
}

/** A client's request, without its id. */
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
      readonly quotaExemption?: QuotaExemption | undefined;
    }
  | {
      readonly kind: 'optimisticDelete';
      readonly key: Uint8Array;
      readonly expectedModRevision: Revision;
    }
  /** With `turnId`, which is 0 for a client without a turn, it gives way to older claims. */
  | { readonly kind: 'txn'; readonly txn: Txn; readonly turnId?: number }
  | { readonly kind: 'compact'; readonly revision: Revision }
  | { readonly kind: 'currentRevision' }
  /** With `NO_ID`, the replica picks a random ID. */
  | { readonly kind: 'grantLease'; readonly ttlSeconds: number; readonly leaseId: string }
  | { readonly kind: 'revokeLease'; readonly leaseId: string }
  | {
      readonly kind: 'keepAliveLease';
      readonly leaseId: string;
      /** Forwarded by a member to the presumed leader, which must not forward it again. */
      readonly atLeader: boolean;
      readonly isUnchecked?: boolean;
      readonly authRevision?: number | undefined;
    }
  | {
      readonly kind: 'leaseTimeToLive';
      readonly leaseId: string;
      readonly withKeys: boolean;
      readonly keysFrom?: Uint8Array;
      readonly firstOutside?: { readonly ranges: readonly KeyRange[] };
      /** As for `keepAliveLease`. */
      readonly atLeader: boolean;
    }
  | { readonly kind: 'leaseList'; readonly atLeader: boolean }
  | { readonly kind: 'openSession' }
  /** Only as the first message, to a replica whose hello has `takesLogin`. */
  | ({ readonly kind: 'logIn' } & Login)
  /** Only to a replica whose hello has `hasTurns`. */
  | ({ readonly kind: 'takeTurn'; readonly givesWay?: boolean } & TurnKeys)
  | { readonly kind: 'endTurn' }
  /** A claim has the id of its turn. */
  | ({ readonly kind: 'claim' } & ClaimRequest)
  | ({ readonly kind: 'sizes' } & SizesRequest)
  | { readonly kind: 'reach' }
  | ({ readonly kind: 'retainedList' } & RetainedListRequest)
  | ({ readonly kind: 'retainedEvents' } & RetainedEventsRequest)
  | { readonly kind: 'leaseGrants'; readonly leaseIds: readonly string[] }
  | { readonly kind: 'load' }
  | { readonly kind: 'status' }
  | { readonly kind: 'ping' }
  | {
      readonly kind: 'watch';
      readonly range: KeyRange;
      readonly startRevision: Revision;
      readonly filter: Required<WatchFilter>;
      /** The client delivers parts as they arrive, so each waits for window space. */
      readonly fragments: boolean;
    }
  | { readonly kind: 'cancelWatch' }
  | { readonly kind: 'credit'; readonly bytes: number }
  | { readonly kind: 'progress'; readonly watchIds: readonly number[] }
  /** Leader only. Without a target, the leader chooses one. */
  | { readonly kind: 'transferLeadership'; readonly targetId: string | undefined }
  /** Only root may ask for the ticket that admits a new member (S51). */
  | { readonly kind: 'memberList'; readonly ticketFor?: string }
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

/** A client's request with its id. */
export interface ClientMessage extends WriteAttempt {
  readonly id: number;
  readonly body: ClientBody;
  /** The client's release number, on its first message. */
  readonly release?: number | undefined;
}

/** A serialized error, which the receiver rebuilds from its code and details. */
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

/** A replica's response or notification, without its id. */
export type ServerBody =
  | {
      readonly kind: 'hello';
      readonly protocolVersion: number;
      readonly clusterId: string;
      readonly memberId: string;
      readonly hasLeader: boolean;
      /** The replica's release number. */
      readonly release?: number;
      /** What a member without data waits for. */
      readonly waitReason?: string;
      /** What it serves on this port. */
      readonly takesLogin?: boolean;
      readonly hasTurns?: boolean;
      readonly logMarks?: readonly string[];
      readonly electionTimeoutMs?: number;
      readonly leaderView?: LeaderView;
    }
  | { readonly kind: 'health'; readonly hasLeader: boolean; readonly leaderView?: LeaderView }
  | { readonly kind: 'session'; readonly session: Session }
  | { readonly kind: 'failure'; readonly failure: WireFailure }
  | {
      readonly kind: 'get';
      readonly revision: Revision;
      readonly keyValue: KeyValue | undefined;
      readonly isContended?: boolean;
    }
  | ({ readonly kind: 'turn' } & TurnGrant)
  | { readonly kind: 'gaveWay' }
  | {
      readonly kind: 'list';
      readonly revision: Revision;
      readonly keyValues: readonly KeyValue[];
      readonly more: boolean;
      readonly count: number | undefined;
      readonly offset?: number;
    }
  | { readonly kind: 'listPart'; readonly offset: number; readonly keyValues: readonly KeyValue[] }
  /** See `result-parts.ts`. */
  | {
      readonly kind: 'resultPart';
      readonly operation: number;
      readonly keyValues: readonly KeyValue[];
      readonly keys: readonly Uint8Array[];
    }
  | { readonly kind: 'count'; readonly revision: Revision; readonly count: number }
  | {
      readonly kind: 'optimistic';
      readonly revision: Revision;
      readonly succeeded: boolean;
      /** The previous state on success, and the current state on failure. */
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
  | {
      readonly kind: 'leaseTimeToLive';
      readonly lease: LeaseTimeToLive;
    }
  | { readonly kind: 'leaseList'; readonly list: LeaseList }
  | { readonly kind: 'status'; readonly status: MemberStatus }
  | ({ readonly kind: 'sizes' } & SizesPage)
  | ({ readonly kind: 'reach' } & Reach)
  | ({ readonly kind: 'retainedEvents' } & RetainedEventsPage)
  | { readonly kind: 'leaseGrants'; readonly revisions: readonly number[] }
  | ({ readonly kind: 'load'; readonly members: readonly MemberAddress[] } & LoadReport)
  | { readonly kind: 'pong' }
  | { readonly kind: 'watchStarted'; readonly startRevision: Revision }
  | {
      readonly kind: 'events';
      readonly revision: Revision;
      readonly events: readonly WatchEvent[];
      readonly more: boolean;
      /** The watches that receive these events. */
      readonly watchIds: readonly number[];
    }
  | {
      readonly kind: 'progress';
      readonly revision: Revision;
      readonly watchIds: readonly number[];
    }
  | { readonly kind: 'watchEnded'; readonly failure: WireFailure | undefined }
  | { readonly kind: 'transfer'; readonly result: TransferResult }
  /** Also sent unprompted, with id 0, when the members change. */
  | { readonly kind: 'members'; readonly list: MemberList; readonly ticket?: string }
  /** A part of a snapshot: first its header, then piece after piece; an empty piece is the end. */
  | {
      readonly kind: 'snapshot';
      readonly revision: Revision;
      readonly bytes: Uint8Array;
      readonly estimatedBytes?: number;
      readonly history?: Uint8Array;
    }
  /** The replica is stopping. New requests go elsewhere, and pending responses still arrive. */
  | { readonly kind: 'goodbye' };

/** A replica's message, with the id of the request that it responds to, or 0. */
export interface ServerMessage {
  readonly id: number;
  readonly body: ServerBody;
}
