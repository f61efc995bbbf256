/** Compares a member of `openStore` with its cluster, before it serves (R66). */
import { CommandError } from '../../../../base/failure';
import type { Logger } from '../../../../base/ports/logger';
import { TWO_FOUNDINGS_REMEDY } from '../../../../store/founding';
import type { Replica } from '../../../../store/replica';
import type { OpenedReplica } from '../../../member/start-store-member';
import type { PeerVerdict } from '../../../../raft/identity/peer-verdict';
import type { MemberPlan } from './plan';

/** Starts watching for peers that reject the member, or belong to another cluster. */
export function hearPeers(
  plan: MemberPlan,
  { replica, ended, checkWithPeers }: OpenedReplica,
): PeerVerdict {
  const { config } = plan;
  const wasEmpty = replica.term === 0;
  return checkWithPeers({
    settings: config.raft,
    ended,
    term: () => replica.term,
    voterCount: () => replica.voters.length,
    isVoterAt: (address) =>
      replica.peers().some((peer) => peer.address === address && replica.voters.includes(peer.id)),
    hasData: () => replica.kv.localRevision() > 1,
    // A restored state begins at index 1.
    isIdNew: wasEmpty || replica.figures().commitIndex === 1,
    hasListened: plan.first?.intent === 'found',
    // An empty member soon looks like a founding of its own, but has no data to keep.
    rejectedText: () => rejectedText(plan, wasEmpty ? [] : replica.foundingConflicts),
  });
}

/** Throws if a member of a cluster is opened without `members`, and warns if those are outdated. */
export async function checkMembers(
  { directory, config, network }: MemberPlan,
  replica: Replica,
  logger: Logger,
): Promise<void> {
  const { members } = await replica.kv.membership.memberList();
  const stored = describeMembers(members);
  const given = describeMembers(config.peers);
  if (network !== undefined) {
    if (members.length === 0 || stored === given) return;
    logger.warn(
      '"members" differs from the stored membership, which counts. If a stored address is ' +
        'wrong, call memberMove with the right one, even if other members already list that',
      { stored, given },
    );
  } else if (members.filter(({ role }) => role !== 'learner').length !== 1) {
    throw new CommandError(
      `${directory} belongs to a cluster (${stored}): pass "members" to openStore, or --endpoints to a command.`,
    );
  }
}

function rejectedText({ directory, config }: MemberPlan, conflicts: readonly string[]): string {
  const [conflict] = conflicts;
  if (conflict !== undefined) {
    return `Cannot use ${directory}, because ${conflict}. ${TWO_FOUNDINGS_REMEDY}.`;
  }
  return (
    `The cluster rejects ${config.name}, because ${directory} is empty or an old copy, and the ` +
    'member could vote twice. If its volume is missing, mount it. Otherwise remove the member with ' +
    'memberRemove, then open a new directory with a new "id" and "join: true".'
  );
}

function describeMembers(members: readonly { name: string; address: string }[]): string {
  return members
    .map(({ name, address }) => `${name}=${address}`)
    .sort()
    .join(',');
}
