/** Decides whether a damaged member is known to be alone, and where its repaired log begins. */
import { quoteForShell } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { simpleConfState, type MemberId, type SnapshotMeta } from '../../raft';
import { assessRemains } from '../../raft/wal/assess';
import type { MemberAddress } from '../../store/membership';
import type { SalvagedRemains } from '../damaged/salvage-damaged';

/** More than the lost end of a log can have had. */
const INDEX_GAP = 1_000_000_000;
const TERM_GAP = 1_000;

/** What a member's small files say. */
export interface KnownMember {
  readonly location: string;
  readonly memberId: string;
  /** The members as it last saw them, if they differed from its settings. */
  readonly lastSeen: readonly MemberAddress[];
  /** The members at its first start, if its form records them. */
  readonly first: readonly MemberAddress[];
}

/** How a repaired member goes on. */
export interface Continuation {
  readonly member: MemberAddress;
  /** Beyond its old log, since its other files and its clients remember indexes and terms. */
  readonly position: { readonly index: number; readonly term: number };
  /** By which it knows its backups. Undefined if no segment of its WAL is readable. */
  readonly logId: string | undefined;
}

/** Throws unless the member is the only one. With peers, it would become a second cluster. */
export function continuationOf(remains: SalvagedRemains, known: KnownMember): Continuation {
  const { position, wal } = remains;
  const { location, memberId, lastSeen, first } = known;
  const members = [remains.members, lastSeen, first].find((each) => each.length > 0) ?? [];
  const member = members.find((each) => each.memberId === memberId);
  const { voters, learners, votersOutgoing } = position.configuration;
  const ids = [...members, ...lastSeen].map((each) => each.memberId);
  const applied = { ...position, confState: simpleConfState([memberId as MemberId]) };
  const log = wal && assessRemains(wal, applied as unknown as SnapshotMeta, []);
  const hasPeers =
    [...ids, ...voters, ...learners, ...votersOutgoing].some((id) => id !== memberId) ||
    log?.hasPeers === true;
  const salvage = `\`keelson snapshot salvage ${quoteForShell(location)} FILE\``;
  if (hasPeers) {
    throw new CommandError(
      `${location} is one of several members, so nothing was changed. Start it, and it recovers ` +
        `from its peers or says how to replace it. If they are lost, run ${salvage}, and restore ` +
        'all members from that file.',
    );
  }
  if (member === undefined) {
    throw new CommandError(
      `Nothing in ${location} shows that it is the only member, so nothing was changed. Restore a ` +
        `backup, or the file that ${salvage} saves.`,
    );
  }
  const index = Math.max(position.index, log?.end.index ?? 0) + INDEX_GAP;
  const term = Math.max(position.term, log?.hardState.term ?? 0) + TERM_GAP;
  const { name, address } = member;
  return {
    member: { memberId, name, address },
    position: { index, term },
    logId: wal?.header.logId,
  };
}
