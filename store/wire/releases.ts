/**
 * Keeps clients and replicas apart whose releases do not work together (S80). A replica names its
 * release in its hello, and a client in its first message. The last release does neither, so the
 * other end judges it by what it sends and understands.
 */
import {
  isCompatibleRelease,
  RELEASE_NUMBER,
  releaseName,
  UPGRADE_STEP,
} from '../../base/releases';
import type { ClientBody, ClientMessage } from './messages';

const OWN = releaseName(RELEASE_NUMBER);
const TOO_OLD = `a release before ${releaseName(RELEASE_NUMBER - 1)}`;
const UPGRADE_CLIENT = "Upgrade the client's keelson package";
const UPGRADE_CLUSTER = `To upgrade the cluster, ${UPGRADE_STEP}`;

/**
 * The request that a client tries on a replica that names no release. One that is too old does not
 * know it, and closes the link as malformed.
 */
export const RELEASE_PROBE: ClientBody = { kind: 'leaseGrants', leaseIds: [] };

/** Why a client does not use a replica that has failed the probe. */
export const PROBE_FAILED = replicaProblem(TOO_OLD, UPGRADE_CLUSTER);

/** Why a client must not use a replica of this release, if there is a reason. */
export function whyReplicaIsIncompatible(release: number): string | undefined {
  if (isCompatibleRelease(release)) return undefined;
  const step = release < RELEASE_NUMBER ? UPGRADE_CLUSTER : UPGRADE_CLIENT;
  return replicaProblem(releaseName(release), step);
}

/** Why a replica must not serve the client that has sent this message, if there is a reason. */
export function whyClientIsIncompatible({ release, body }: ClientMessage): string | undefined {
  if (lacksRequiredFlag(body)) return clientProblem(TOO_OLD, UPGRADE_CLIENT);
  if (release === undefined || isCompatibleRelease(release)) return undefined;
  const step = release < RELEASE_NUMBER ? UPGRADE_CLIENT : UPGRADE_CLUSTER;
  return clientProblem(releaseName(release), step);
}

/** Every compatible client sets these flags, and the replica relies on what they promise. */
function lacksRequiredFlag(body: ClientBody): boolean {
  if (body.kind === 'list') return body.acceptsParts !== true;
  return body.kind === 'takeTurn' && body.givesWay !== true;
}

function replicaProblem(release: string, step: string): string {
  return `its keelson is ${release}, which does not work with this client's ${OWN}. ${step}`;
}

function clientProblem(release: string, step: string): string {
  return `This client's keelson is ${release}, which does not work with the cluster's ${OWN}. ${step}`;
}
