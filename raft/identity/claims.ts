/** What a member without data knows of itself, hears of its peers, and concludes (S68). */
import { assert } from '../../base/assert';
import type { LogMarks } from '../../base/log-marks';
import type { RaftSettings } from '../core';
import type { PeerAddress } from '../service/member-table';

/** What a peer says about itself. */
export interface Claim {
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
  /** `empty` until it has founded or joined a cluster, and then its role in Raft. */
  readonly role: string;
  readonly term: number;
  readonly appliedIndex: number;
  readonly leaderId?: string | undefined;
  readonly revision?: number;
  readonly founding?: {
    /** An empty peer shows its future log, and then all that it proposes to found with. */
    readonly logs: LogMarks;
    readonly keys?: number;
    /** The digest of its cluster's token. Empty if that is known to have none. */
    readonly token?: string;
    /** Why an empty peer founds no cluster. */
    readonly objection?: string | undefined;
  };
}

/** A member in a peer's table. */
export interface ListedMember extends PeerAddress {
  readonly role: string;
  /** Undefined before its first contact. */
  readonly logId: string | undefined;
  /** The leader has heard from it within the last election timeout. */
  readonly isActive: boolean;
}

/** The cluster as one peer knows it. */
interface ClaimedMembers {
  /** The peer itself. */
  readonly memberId: string;
  readonly leaderId: string | undefined;
  readonly term: number;
  readonly members: readonly ListedMember[];
}

/**
 * What the settings ask of a member without data.
 *
 *   found   found the cluster with all others
 *   adopt   take the ID that an administrator has added for its address
 *   join    learn the cluster's ID, and then add itself
 *   heal    like `found`, but replace its former self if the cluster has run
 */
export type Intent = 'found' | 'adopt' | 'join' | 'heal';

/** A member without data, as its settings describe it. */
export interface EmptyMember {
  readonly intent: Intent;
  readonly name: string;
  /** All listed members, this one included, with the IDs that they would have as founders. */
  readonly members: readonly PeerAddress[];
  /** The ID of the cluster that it would found. */
  readonly clusterId: string;
  /** The ID of the cluster that it belongs to, if a file has that. Then no other is its own. */
  readonly knownClusterId?: string | undefined;
  /** The cluster that it has begun to change. That may no longer list it. */
  readonly healingClusterId?: string | undefined;
  /** The digest of its cluster's token. Undefined for the default. */
  readonly token?: string | undefined;
  /** False if it knows that the cluster has run. */
  readonly mayFound: boolean;
  /** How long all listed members must be empty, at least, for an unlisted one to dial them. */
  readonly listenMs: number;
  /** The member's directory, for messages. */
  readonly location: string;
  /** What the administrator is told to do if the quorum is lost, as the end of a sentence. */
  readonly recovery: string;
  readonly remedies: Remedies;
}

/** What the administrator is told to do, in the terms of the member's settings. */
export interface Remedies {
  /** For a member that has lost its data. */
  readonly replace: (memberId: string) => string;
  /** For one that the running cluster does not list. */
  readonly add: string;
  /** For one that another cluster lists, and has never seen. */
  readonly adopt: string;
}

/** What responded at a listed peer's address. */
export interface PeerReport {
  readonly listed: PeerAddress;
  readonly status?: Claim;
  readonly list?: ClaimedMembers | undefined;
  /** The list was read after a read barrier, so it has every committed change. */
  readonly isCurrent?: boolean;
  /** For a peer that sends no list: whether it has recorded a log of the member that asks. */
  readonly hasSeenAsker?: boolean;
  /** Why there is no status, or no current list. */
  readonly reason?: string | undefined;
}

/** The report of a member that has a cluster's state, or is waiting for it. */
export interface RunningPeer extends PeerReport {
  readonly status: Claim;
  readonly list: ClaimedMembers;
}

/** What the member's backup directory has of the cluster that it would found. */
export type Backups =
  | { readonly kind: 'none' }
  /** `file` is a path, or a text that lists several to choose from. */
  | { readonly kind: 'found'; readonly file: string }
  | { readonly kind: 'unknown'; readonly reason: string };

/** All that one round of questions has shown, and what the member remembers of earlier rounds. */
export interface View {
  /** One for each other listed member. */
  readonly reports: readonly PeerReport[];
  /** Why the member's own address does not lead to this process. */
  readonly misdirection?: string | undefined;
  /** The peers whose last response said that they have no data. This outlasts a peer's exit. */
  readonly emptied: readonly string[];
  /** The source of the last Raft link. Only a member with data opens one. */
  readonly dialledFrom?: string | undefined;
  readonly backups: Backups;
  /** The mark of the log that it would create. */
  readonly ownLog: string;
  /** The logs that its status has shown during this whole round. */
  readonly shownLogs: LogMarks;
}

/** What to do next. */
export type Action =
  | { readonly kind: 'wait' | 'stop'; readonly reason: string }
  /** Offer to found the cluster with these logs, and ask again. */
  | { readonly kind: 'propose'; readonly logs: LogMarks; readonly reason: string }
  | { readonly kind: 'found'; readonly logs: LogMarks }
  | { readonly kind: 'adopt'; readonly peer: RunningPeer; readonly entry: PeerAddress }
  | { readonly kind: 'join'; readonly clusterId: string }
  | { readonly kind: 'replace'; readonly peer: RunningPeer; readonly leaderAddress: string };

/** A fact that every round must have shown for some time, before the member acts on it. */
export interface Condition {
  readonly fact: string;
  readonly forMs: number;
  /** What it waits for meanwhile. */
  readonly reason: string;
}

export type Decision = Action & { readonly once?: Condition };

/** How long a silence or a loss must last. A new leader, for one, has heard from no peer yet. */
export const CONFIRM_MS = 3_000;

/** Time for a peer to connect, once it dials. */
const CONNECT_MS = 250;

/** Within this time, a member is dialled by every running peer that knows it (N8). */
export function redialMsOf({ electionTimeoutTicks, tickMs }: RaftSettings): number {
  return electionTimeoutTicks * tickMs + CONNECT_MS;
}

/** Whether the peer has no data, and no identity yet. */
export function isEmpty({ status }: PeerReport): boolean {
  return status?.role === 'empty';
}

/** The member's own entry in its settings. */
export function ownEntry({ members, name }: EmptyMember): PeerAddress {
  const own = members.find((each) => each.name === name);
  assert(own !== undefined, 'the settings list the member itself', { name });
  return own;
}

/** The reports that have a status and a member list. */
export function runningPeers(reports: readonly PeerReport[]): readonly RunningPeer[] {
  return reports.filter(
    (it): it is RunningPeer => it.status !== undefined && it.list !== undefined,
  );
}

/** Empty for a peer that does not respond, or shows no log. */
export function logsOf({ status }: PeerReport): LogMarks {
  return status?.founding?.logs ?? [];
}
