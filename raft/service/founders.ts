/**
 * The one rule by which members found a cluster (S68). To a member, a first start and a lost
 * directory look alike, and a silent peer may have the data. So all founders must respond.
 *
 * Each shows the mark of its log. One that sees all others before their first election proposes the
 * set of all marks, and founds once all others show the same set. From then on it accepts no other
 * logs.
 *
 * A member's proposal stays the same during a round of questions, and for good once it has founded.
 * So two founders that accept each other have the same set, which has one log for each name: a
 * second process or disk under a founder's name finds no member that would vote with it.
 */
import { markIn, type LogMarks } from '../../base/log-marks';
import type { RaftSettings } from '../core';
import type { PeerAddress } from './member-table';

/** Time for a peer to connect, once it dials. */
const CONNECT_MS = 250;

/** A member that has yet to found its cluster. */
export interface Founder {
  readonly memberId: string;
  readonly name: string;
  /** The mark of its log. */
  readonly log: string;
  /** The logs that it has shown during this whole round. */
  readonly shownLogs: LogMarks;
  /** Why it begins no founding. It may still follow one that has its log. */
  readonly obstacle?: string | undefined;
}

/** What one round of questions has shown of another founder. */
export interface FounderReport extends Pick<PeerAddress, 'memberId' | 'name'> {
  /**
   *   unknown   it is silent, or of another cluster
   *   empty     it has founded nothing
   *   founded   it has founded the cluster, and is still in term 0
   *   running   it has seen an election
   */
  readonly stage: 'unknown' | 'empty' | 'founded' | 'running';
  readonly logs: LogMarks;
  /** Whether its cluster has recorded a log of the member that asks. */
  readonly hasSeenAsker: boolean;
  /** Why no cluster can be founded with it. */
  readonly obstacle?: string | undefined;
}

/** What a founder does after a round of questions. */
export type FoundingStep =
  | { readonly kind: 'wait'; readonly reason: string }
  /** Show these logs from now on, and ask again. Any other step withdraws them. */
  | { readonly kind: 'propose'; readonly logs: LogMarks; readonly reason: string }
  /** Store these logs durably, and only then vote. */
  | { readonly kind: 'found'; readonly logs: LogMarks };

/** Undefined if the peers show that the cluster has run, or do not show that it has not. */
export function nextFoundingStep(
  own: Founder,
  peers: readonly FounderReport[],
): FoundingStep | undefined {
  const founded = peers.filter(({ stage }) => stage === 'founded' || stage === 'running');
  const ahead = founded.find(({ logs }) => logs.includes(own.log));
  // The log has been used after all if this directory is a copy from before its first start.
  if (ahead !== undefined && !founded.some((each) => each.hasSeenAsker)) {
    return { kind: 'found', logs: ahead.logs };
  }
  // A vote or an acknowledgement leaves a term above 0 on the member that it was sent to. So if
  // no peer has one, no earlier life of this member has given one that it could forget.
  if (!peers.every(({ stage }) => stage === 'empty' || stage === 'founded')) return undefined;
  const obstacle = own.obstacle ?? peers.flatMap((each) => obstacleOf(each, own) ?? [])[0];
  if (obstacle !== undefined) return { kind: 'wait', reason: obstacle };
  // A peer without a mark may not found, and takes no part.
  const agreeing = peers.filter((each) => each.stage === 'empty' && markOf(each) !== undefined);
  const logs = [own.log, ...agreeing.flatMap((each) => markOf(each) ?? [])].sort();
  const shown = [own.shownLogs, ...agreeing.map((each) => each.logs)];
  if (shown.every((each) => each.join() === logs.join())) return { kind: 'found', logs };
  return { kind: 'propose', logs, reason: 'the other members have yet to agree on the founding' };
}

/** Why a founder waits, and what its user can do. `missing` says which members, and why. */
export function describeMissingFounders(missing: readonly string[], location: string): string {
  return (
    `a first start needs every member, but ${missing.join(', and ')}. Start all members, or check ` +
    `their addresses. If the cluster has run before, ${location} has lost its data: mount its ` +
    'volume, or replace this member'
  );
}

/** Within this time, a member is dialled by every running peer that knows it (N8). */
export function redialMsOf({ electionTimeoutTicks, tickMs }: RaftSettings): number {
  return electionTimeoutTicks * tickMs + CONNECT_MS;
}

function obstacleOf(peer: FounderReport, own: Founder): string | undefined {
  if (peer.obstacle !== undefined) return peer.obstacle;
  if (peer.stage === 'empty' || markIn(peer.logs, own.memberId) === undefined) return undefined;
  return (
    `${peer.name} has founded the cluster with another directory of ${own.name}, and has seen ` +
    `no election. If that directory is gone for good, stop ${peer.name} and move its own aside`
  );
}

function markOf({ logs, memberId }: FounderReport): string | undefined {
  return markIn(logs, memberId);
}
