/**
 * Whether a member with a log may serve, by what its handshakes have shown (R66). The peer that
 * rejects it may be the one with the wrong directory, so a single one stops only an empty member,
 * a sole voter or an old copy.
 */

/** A member that has opened its log. */
export interface OpenedMember {
  /** A member is `starting` until its peers have had their chance, and `checked` at that moment. */
  readonly phase: 'starting' | 'checked' | 'serving';
  /** Whether it was in term 0 at its start. */
  readonly isNew: boolean;
  readonly term: number;
  /** Zero while it waits to be added. */
  readonly voterCount: number;
  /** Whether its program has ever written to it. May be false until its log is replayed. */
  readonly hasData: boolean;
  /** Set if the cluster's ID follows from its founders or a backup: whether it is new here. */
  readonly isIdNew?: boolean | undefined;
}

/** What its peers have said. */
export interface Handshakes {
  /** The last message that rejected this member's log. Empty for another founding. */
  readonly rejection: string | undefined;
  /** A peer has seen a later state of this very log, so the fault is not the peer's. */
  readonly isOldCopy: boolean;
  readonly rejectingVoters: number;
  /** A caller has claimed to be of another founding. Any program can. */
  readonly hasMetOtherFounding: boolean;
  /** Where a member of another cluster has connected from. */
  readonly foreignCaller: string | undefined;
  /** The peers' addresses at which members of another cluster have answered. */
  readonly strangers: readonly string[];
}

/** What a member with a log does. */
export type Verdict =
  | { readonly kind: 'wait' | 'serve' }
  /** `isFinal`: the verdict also holds for later starts, at which the peers may be down. */
  | { readonly kind: 'stop'; readonly rejection: string; readonly isFinal: boolean }
  | { readonly kind: 'stop'; readonly otherClusterAt: string };

export function decideOpened(own: OpenedMember, heard: Handshakes): Verdict {
  const isStarting = own.phase === 'starting';
  const isEmptyBesideOther = !isStarting && heard.hasMetOtherFounding && !own.hasData;
  const rejection = heard.rejection ?? (isEmptyBesideOther ? '' : undefined);
  if (rejection !== undefined) {
    if (isOverruled(own, heard)) return { kind: 'stop', rejection, isFinal: true };
    // Emptied founders may have raised their term. Not final: a healthy log may be unapplied.
    if (!isStarting && !own.hasData) return { kind: 'stop', rejection, isFinal: false };
  }
  if (isStarting) return { kind: 'wait' };
  const otherClusterAt = own.phase === 'checked' ? otherCluster(own, heard) : undefined;
  return otherClusterAt === undefined ? { kind: 'serve' } : { kind: 'stop', otherClusterAt };
}

function isOverruled(own: OpenedMember, { isOldCopy, rejectingVoters }: Handshakes): boolean {
  if (isOldCopy) return true;
  // A member with a log is judged afterwards, since it may still be replaying its membership.
  if (own.phase === 'starting') return own.isNew;
  const { term, voterCount } = own;
  return term === 0 || voterCount === 1 || rejectingVoters > Math.max(1, voterCount / 2);
}

/** The address of a member that shows this one's settings to be wrong. */
function otherCluster(own: OpenedMember, heard: Handshakes): string | undefined {
  const { hasData, voterCount, isIdNew } = own;
  const { foreignCaller, strangers } = heard;
  // A member with data must still serve while a misconfigured process dials it.
  if (foreignCaller !== undefined && voterCount === 1 && !hasData) return foreignCaller;
  if (isIdNew === undefined) return undefined;
  // A restored member goes on while the rest can be a quorum: the stranger may be the wrong one.
  const isOutvoted = isIdNew && 2 * strangers.length >= voterCount;
  return isOutvoted || !hasData || voterCount === 1 ? strangers[0] : undefined;
}
