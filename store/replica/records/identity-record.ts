/** What `member.json` says: who a member is, and how far it has come. */
import type { LogMarks } from '../../../base/log-marks';
import type { MemberAddress } from '../../membership';

/**
 * How far a member has come.
 *
 *   empty      it has no IDs yet
 *   new        it has IDs, and has yet to create its log
 *   restored   it has a restored state, and creates its log at its first start
 *   running    it has had a log, and must never create a second one (R66)
 */
type Phase = 'empty' | 'new' | 'restored' | 'running';

/** A member of the cluster, as it was at the first start of this directory's member. */
export interface FirstMember extends MemberAddress {
  /** What `address` stands for, if members had several URLs or different schemes. */
  readonly urls?: readonly string[];
}

/** Whose data a directory holds. */
export interface MemberFile {
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
  /** If a write leaves it out, the directory keeps its phase, but `empty` becomes `running`. */
  readonly phase?: Phase;
  /** For `keelson etcd`: all members at this member's first start, which no flag repeats. */
  readonly members?: readonly FirstMember[] | undefined;
  /** With `members`: the cluster existed before this member. */
  readonly joins?: boolean | undefined;
  /** With `members`: identifies etcd's database beside the directory, as it was at the restore. */
  readonly etcdDigest?: string | undefined;
  /** With `members`: the clusters that recoveries have replaced with this one. */
  readonly formerClusterIds?: readonly string[] | undefined;
  /** With `members`: a start has left the file `member` beside the directory. */
  readonly hasNotice?: boolean | undefined;
  /** With `members`: its last start had `--force-new-cluster`. */
  readonly wasForced?: boolean | undefined;
}

/** What a first start leaves for the replica, and for itself after a crash. */
export interface FirstStartRecord {
  readonly clusterId: string;
  readonly memberId: string;
  /** The ID of a founder's log, until that exists. A second log with it could vote twice (R66). */
  readonly unusedLogId?: string | undefined;
  /** The member has drawn this ID to replace its former one, and has no votes under it. */
  readonly isHealing?: boolean | undefined;
  /** The logs of the other members, as they were then. */
  readonly logs: LogMarks;
}

/** The whole file. */
export interface IdentityRecord extends Partial<MemberFile> {
  readonly phase: Phase;
  readonly firstStart?: FirstStartRecord | undefined;
  /** A restored state's revision, which a leader raises (S97). A crash may take the state back. */
  readonly provisionalRevision?: number | undefined;
  /** The highest index at which this member or a peer had authentication enabled (S51). */
  readonly authSeen?: { readonly clusterId: string; readonly index: number } | undefined;
}
