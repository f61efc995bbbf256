/** What members of different versions can do, as each announces it in the handshake. */
import type { MemberId } from '../core';
import type { PeerTransport } from '../transport';
import type { MemberTable } from '../service';

/** The format of entries. It differs from the store's, so that the two never talk. */
export const SCHEMA = 1001;
/** The member also reports its outcomes (R96). 0.3.0 does not. */
const REPORTS_OUTCOMES = 1002;
/** The member also takes snapshots of format 2. One with `holdFormat` does not. */
const TAKES_FORMAT_2 = 1003;

/** Why a member with `holdFormat` keeps to format 1. */
export const HELD_BY_OPTION = '"holdFormat" is set';

type Handshakes = Pick<PeerTransport, 'storeSchemaMaxOf'>;

/** What this member announces. */
export function ownVersion({ holdFormat }: { readonly holdFormat: boolean }): number {
  return holdFormat ? REPORTS_OUTCOMES : TAKES_FORMAT_2;
}

/** Whether a peer is known to report no outcomes. */
export function isSilent(peers: Handshakes, id: MemberId): boolean {
  return (peers.storeSchemaMaxOf(id) ?? Infinity) < REPORTS_OUTCOMES;
}

/** Whether a peer is known to take snapshots of format 2. */
export function takesFormat2(peers: Handshakes, id: MemberId): boolean {
  return (peers.storeSchemaMaxOf(id) ?? 0) >= TAKES_FORMAT_2;
}

/**
 * Names a peer that could not be sent a snapshot of format 2. One that has not connected since the
 * start does not count, or the log would grow for as long as it is down.
 */
export function heldByPeer(peers: Handshakes, { members }: MemberTable): string | undefined {
  const holder = [...members.values()].find(
    ({ memberId }) => (peers.storeSchemaMaxOf(memberId as MemberId) ?? Infinity) < TAKES_FORMAT_2,
  );
  return holder && `the member "${holder.name}" runs 0.3.0 or has "holdFormat"`;
}
