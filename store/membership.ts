/**
 * The cluster's members, and the calls that change them (Raft §4). Only the leader serves changes.
 * Any member serves the list, without the fields that only the leader knows.
 */

/** What a member may do. `leaving`: it votes until the joint configuration is left (§4.3). */
export type MemberRole = 'voter' | 'learner' | 'leaving';

/** A member as `keelson member list` shows it. */
export interface MemberInfo {
  readonly memberId: string;
  readonly name: string;
  /** `host:port` for peers, and for clients too unless it has `clientUrls`. */
  readonly address: string;
  /** The URLs of a member with separate client ports. Empty until it has announced them. */
  readonly clientUrls?: readonly string[];
  readonly role: MemberRole;
  /**
   * The ID of its log at first contact (R66); undefined before that. With authentication on, users
   * other than root get a placeholder.
   */
  readonly logId: string | undefined;
  /** The last index known to be replicated to it; undefined unless the leader responds. */
  readonly matchIndex: number | undefined;
  /** The member needs a snapshot, or is receiving one. */
  readonly isSnapshotting: boolean;
  /** The leader received a message from it within the last election timeout. */
  readonly isActive: boolean;
}

/** The `host:port` at which a member serves clients; empty if that is not known. */
export function clientAddressOf({ address, clientUrls }: MemberInfo): string {
  if (clientUrls === undefined) return address;
  return (clientUrls.find((url) => !url.startsWith('unix')) ?? '').replace(/^https?:\/\//, '');
}

/** The cluster as one member knows it. */
export interface MemberList {
  /** The responding member. */
  readonly memberId: string;
  readonly leaderId: string | undefined;
  readonly term: number;
  /** The last index in the responding member's log. */
  readonly lastIndex: number;
  /** Sorted by ID. */
  readonly members: readonly MemberInfo[];
  /** Present once an administrator has removed a member that was known by a certificate. */
  readonly hasWithdrawals?: boolean;
}

/** The identity and address of a member to add. */
export interface MemberAddress {
  readonly memberId: string;
  readonly name: string;
  readonly address: string;
}

/**
 * Membership changes. Each resolves with the new member list once the leader has applied it, and is
 * idempotent. A rejection is `STORE_MEMBER_REFUSED`, or `STORE_MEMBER_BUSY` if it is temporary.
 */
export interface Membership {
  memberList(): Promise<MemberList>;
  /** Adds a learner (§4.2.1). */
  memberAdd(member: MemberAddress): Promise<MemberList>;
  /**
   * Promotes a learner to voter, provided that it has caught up (R58). Otherwise commits could wait
   * for a voter without the data.
   */
  memberPromote(memberId: string): Promise<MemberList>;
  memberRemove(memberId: string): Promise<MemberList>;
  /** Changes a member's address, but not its role (R58). */
  memberMove(memberId: string, address: string): Promise<MemberList>;
}

/** The storage format of a member's data directory. */
export interface MemberFormat {
  readonly version: number;
  /** The oldest keelson release that the member can go back to, such as `0.10.0`. */
  readonly oldestRelease: string;
}
