/**
 * Lets a member of either library hear its peers, and stops it if `decide` says so (R66).
 *
 * Peers reject a member that has lost its directory, but that does not stop one that needs none of
 * them for a quorum. So after a start a member serves nothing until it has checked with them.
 */
import { delay, type Clock } from '../../base/ports/clock';
import { describeThrown } from '../../base/thrown';
import type { RaftSettings } from '../core';
import { raftError } from '../errors';
import { CLOSE_CODES } from '../transport';
import { describeStaleIncarnation } from '../transport/peer-runs';
import { REJECTED_FILE } from '../service/rejected-file';
import { redialMsOf } from './claims';
import { decide } from './decide';
import type { OpenedMember, Verdict } from './opened-member';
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
  /** See `OpenedMember.isIdNew`. */
  readonly isIdNew?: boolean | undefined;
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
function otherClusterError(directory: string, address: string): Error {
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
  const { network, term, voterCount, isVoterAt, hasData, isIdNew } = member;
  const isNew = term() === 0;
  let phase: OpenedMember['phase'] = 'starting';
  let error: Error | undefined;
  const { promise: refused, resolve: refuse } = Promise.withResolvers<Error>();
  let hasEnded = false;
  const ended = Promise.allSettled([member.ended]).then(() => (hasEnded = true));
  const judge = (): void => {
    if (hasEnded || error !== undefined) return;
    const own = {
      phase,
      isNew,
      isIdNew,
      term: term(),
      voterCount: voterCount(),
      hasData: hasData(),
    };
    const verdict = decide(own, network.handshakes(isVoterAt));
    if (verdict.kind === 'stop') refuse((error = obey(member, verdict)));
  };
  network.onRejection = judge;
  judge();
  const mayHaveForgotten = voterCount() === 1 || (voterCount() > 0 && (isNew || !hasData()));
  const mustListen = mayHaveForgotten && member.hasListened !== true;
  const checked = waitForPeers(member, mustListen, Promise.race([refused, ended])).then(() => {
    phase = 'checked';
    judge();
    phase = 'serving';
    return error;
  });
  return { checked, refused };
}

function obey(member: JudgedMember, verdict: Verdict & { kind: 'stop' }): Error {
  if ('otherClusterAt' in verdict)
    return otherClusterError(member.directory, verdict.otherClusterAt);
  const { rejection, isFinal } = verdict;
  if (isFinal) return refuseForGood(member, rejection);
  const hint = 'If the peer has the wrong directory, stop it and start this member again.';
  return raftError('RAFT_DIRECTORY_UNUSABLE', `${member.rejectedText()} ${hint} ${rejection}`);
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
