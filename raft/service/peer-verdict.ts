/**
 * Decides from its peers' answers whether a member of either library has lost its directory (R66).
 *
 * Peers reject such a member, but that does not stop one that needs none of them for a quorum.
 * So after a start a member serves nothing until it has checked with them. The peer that rejects
 * may be the one with the wrong directory, so a single one stops only an empty member, a sole voter
 * or an old copy. The verdict is saved, because the peers may be down at the next start.
 */
import { delay, type Clock } from '../../base/ports/clock';
import { describeThrown } from '../../base/thrown';
import type { RaftSettings } from '../core';
import { raftError } from '../errors';
import { CLOSE_CODES } from '../transport';
import { describeStaleIncarnation } from '../transport/peer-runs';
import { redialMsOf } from './founders';
import { REJECTED_FILE } from './rejected-file';
import type { WatchedNetwork } from './watched-network';

/** How long a start waits for a peer that neither answers nor refuses the connection. */
const CONTACT_MS = 2_000;

/** A member that has just started. */
export interface JudgedMember {
  readonly directory: string;
  /** Replaces a file of the directory, durably. It is synchronous, so no vote slips in. */
  readonly writeFile: (name: string, text: string) => void;
  readonly network: WatchedNetwork;
  readonly clock: Clock;
  readonly settings: RaftSettings;
  /** Settles when it has stopped. Its directory may then belong to another start. */
  readonly ended: Promise<unknown>;
  readonly term: () => number;
  /** Zero while it waits to be added. */
  readonly voterCount: () => number;
  readonly isVoterAt: (address: string) => boolean;
  /** Whether its program has ever written to it. May be false until its log is replayed. */
  readonly hasData: () => boolean;
  /** Whether its first start has just waited for its peers to dial it. */
  readonly hasListened?: boolean | undefined;
  /** Says that the cluster rejects it, and how to replace it. */
  readonly rejectedText: () => string;
}

/** The outcome of asking the peers, as two promises that never reject. */
export interface PeerVerdict {
  /** Resolves once the peers have had their chance, with an error if the member must not serve. */
  readonly checked: Promise<Error | undefined>;
  /** Resolves when the member must stop, which may be at any time. */
  readonly refused: Promise<Error>;
}

/** The error for a member whose peer has another cluster id. */
export function otherClusterError(directory: string, address: string): Error {
  return raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `${directory} and the member at ${address} belong to different clusters. All founders need ` +
      'the same "members" and "cluster". A member that is added later needs a new directory ' +
      'and "join: true". After a loss, all members must be restored from the same backup, ' +
      'with the same options.',
  );
}

/** Starts watching for peers that reject the member. */
export function checkWithPeers(member: JudgedMember): PeerVerdict {
  const { directory, network, term, voterCount, isVoterAt, hasData } = member;
  const isNew = term() === 0;
  let isStarting = true;
  let error: Error | undefined;
  const { promise: refused, resolve: refuse } = Promise.withResolvers<Error>();
  let hasEnded = false;
  const ended = Promise.allSettled([member.ended]).then(() => (hasEnded = true));
  const isOverruled = (): boolean => {
    if (network.oldCopyCode !== undefined) return true;
    // A member with a log is judged afterwards, since it may still be replaying its membership.
    if (isStarting) return isNew;
    const voters = voterCount();
    const against = [...network.rejecters].filter(isVoterAt).length;
    return term() === 0 || voters === 1 || against > Math.max(1, voters / 2);
  };
  const judge = (): void => {
    const isEmptyBesideOther = !isStarting && network.hasMetOtherFounding && !hasData();
    const rejection = network.rejection ?? (isEmptyBesideOther ? '' : undefined);
    if (hasEnded || error !== undefined || rejection === undefined) return;
    if (isOverruled()) {
      refuse((error = refuseForGood(member, rejection)));
    } else if (!isStarting && !hasData()) {
      // Emptied founders may have raised their term. Not saved: a healthy log may be unapplied.
      const hint = 'If the peer has the wrong directory, stop it and start this member again.';
      error = raftError('RAFT_DIRECTORY_UNUSABLE', `${member.rejectedText()} ${hint} ${rejection}`);
      refuse(error);
    }
  };
  network.onRejection = judge;
  judge();
  const mayHaveForgotten = voterCount() === 1 || (voterCount() > 0 && (isNew || !hasData()));
  const mustListen = mayHaveForgotten && member.hasListened !== true;
  const checked = waitForPeers(member, mustListen, Promise.race([refused, ended])).then(() => {
    if (hasEnded) return error;
    isStarting = false;
    judge();
    // A member with data must still serve while a misconfigured process dials it.
    if (network.foreignCaller !== undefined && voterCount() === 1 && !hasData()) {
      refuse((error ??= otherClusterError(directory, network.foreignCaller)));
    }
    return error;
  });
  return { checked, refused };
}

/** Peers that the member has forgotten dial it at least once per election timeout (N8). */
async function waitForPeers(
  { clock, network, settings }: JudgedMember,
  mustListen: boolean,
  interrupted: Promise<unknown>,
): Promise<void> {
  const done = new AbortController();
  const wait = (ms: number): Promise<unknown> =>
    Promise.race([interrupted, delay(clock, ms, done.signal)]);
  await wait(mustListen ? redialMsOf(settings) : 0);
  await Promise.race([wait(CONTACT_MS), network.contacted()]);
  done.abort();
}

/** Unlike `saveRejection`, it writes at once: the member has not stopped voting yet. */
function refuseForGood(member: JudgedMember, reason: string): Error {
  const path = `${member.directory}/${REJECTED_FILE}`;
  let message = `${describeVerdict(member, path)} ${reason}`;
  try {
    member.writeFile(REJECTED_FILE, `${message}\n`);
  } catch (error) {
    message += `. ${path} could not be written: ${describeThrown(error)}`;
  }
  return raftError('RAFT_DIRECTORY_UNUSABLE', message);
}

function describeVerdict({ network, rejectedText }: JudgedMember, path: string): string {
  if (network.oldCopyCode === CLOSE_CODES.oldCopy) return rejectedText();
  if (network.oldCopyCode === CLOSE_CODES.oldIncarnation) {
    return `${describeStaleIncarnation(path)}. If it is not: ${rejectedText()}`;
  }
  return `${rejectedText()} If the peer has the wrong directory, stop it and delete ${path}.`;
}
