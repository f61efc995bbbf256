/**
 * Keeps clients and replicas apart whose releases do not work together (S80). A replica names its
 * release in its hello, and a client in its first message after the login.
 */
import {
  isCompatibleRelease,
  RELEASE_NUMBER,
  releaseName,
  UPGRADE_STEP,
} from '../../base/releases';

const OWN = releaseName(RELEASE_NUMBER);
const UPGRADE_CLIENT = "Upgrade the client's keelson package";
const UPGRADE_CLUSTER = `To upgrade the cluster, ${UPGRADE_STEP}`;

/** Why a client must not use a replica of this release, if there is a reason. */
export function whyReplicaIsIncompatible(release: number | undefined): string | undefined {
  if (isCompatibleRelease(release)) return undefined;
  const step = isOlder(release) ? UPGRADE_CLUSTER : UPGRADE_CLIENT;
  const name = releaseName(release);
  return `its keelson is ${name}, which does not work with this client's ${OWN}. ${step}`;
}

/** Why a replica must not serve a client of this release, if there is a reason. */
export function whyClientIsIncompatible(release: number | undefined): string | undefined {
  if (isCompatibleRelease(release)) return undefined;
  const step = isOlder(release) ? UPGRADE_CLIENT : UPGRADE_CLUSTER;
  const name = releaseName(release);
  return `This client's keelson is ${name}, which does not work with the cluster's ${OWN}. ${step}`;
}

function isOlder(release: number | undefined): boolean {
  return release === undefined || release < RELEASE_NUMBER;
}
