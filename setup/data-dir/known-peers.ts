/**
 * The members as a member last saw them, once they differ from its settings. The state has them
 * too, but a member needs them to replace a corrupt state (S7), so they are among its hints.
 */
import { join } from 'node:path';
import { seal } from '../../base/encoding/sealed-json';
import { HINTS } from '../../raft/identity/hints';
import type { MemberAddress } from '../../store/membership';
import { writePrivateFile } from './data-directory';
import { readRecordIn } from './member-file';

/** The members in the form in which they are stored and compared. */
export function knownPeersOf(members: readonly MemberAddress[]): readonly MemberAddress[] {
  const sorted = members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1));
  return sorted.map(({ memberId, name, address }) => ({ memberId, name, address }));
}

/** Only before a member's first start. */
export function writeKnownPeers(directory: string, members: readonly MemberAddress[]): void {
  writePrivateFile(join(directory, HINTS.file), seal({ peers: knownPeersOf(members) }));
}

/** Empty if the hints have none. */
export function readKnownPeers(directory: string): readonly MemberAddress[] {
  return readRecordIn(directory, HINTS).peers ?? [];
}
