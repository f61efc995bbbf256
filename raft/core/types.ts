/** Raft's basic types (Ongaro's dissertation, §3), shared by the core, the log and the driver. */
import type { Brand } from '../../base/brand';
import { isHexId, NO_ID } from '../../base/encoding/hex-id';

/** An election term; increases only through elections (§3.3). 0 before the first election. */
export type Term = Brand<number, 'Term'>;
/** A position in the log; the first entry has index 1. */
export type Index = Brand<number, 'Index'>;
/**
 * A member: 16 hex digits, never used again after removal (R56). A new member under an old id could
 * vote twice in a term.
 */
export type MemberId = Brand<string, 'MemberId'>;

/** A command (empty: a new leader's first entry), or a change of the membership. */
export type EntryKind = 'normal' | 'confChange';

/** One log entry. Its data must not be modified once proposed. */
export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** State that must be durable before any message that depends on it is sent (R1). */
export interface HardState {
  readonly term: Term;
  readonly vote: MemberId | undefined;
  readonly commitIndex: Index;
}

/** The roles of §3.3, and the one before candidacy (§9.6). */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** Volatile state whose changes are reported to the driver. */
export interface SoftState {
  readonly role: Role;
  readonly leaderId: MemberId | undefined;
}

/** The membership as of some index. `votersOutgoing` is empty outside of joint consensus (§4.3). */
export interface ConfState {
  readonly voters: readonly MemberId[];
  readonly votersOutgoing: readonly MemberId[];
  readonly learners: readonly MemberId[];
  readonly learnersNext: readonly MemberId[];
  readonly autoLeave: boolean;
}

/** Describes a snapshot of the log up to and including `index` (§5.1). */
export interface SnapshotMeta {
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState;
}

/** Types an id of 16 lower-case hex digits, not all zero. Throws a `TypeError` otherwise. */
export function toMemberId(id: string): MemberId {
  if (isHexId(id) && id !== NO_ID) return id as MemberId;
  throw new TypeError(`A member id must be 16 lower-case hex digits, not all zero, but is "${id}"`);
}

/** A configuration of voters only. */
export function simpleConfState(voters: readonly MemberId[]): ConfState {
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
}
