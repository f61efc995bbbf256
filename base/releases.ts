/**
 * Which releases work together: each one only with its neighbours. Handshakes carry a release
 * number, which is N for version 0.N.x, and both ends reject a number that is further away.
 */

/** The number of this code's release. Raise it in the first commit after a release. */
export const RELEASE_NUMBER = 11;

/** The upgrade step for members whose releases do not work together. */
export const UPGRADE_STEP = 'stop all members, and start the new release';

/** Whether this code works with a process of that release. The oldest ones name no number. */
export function isCompatibleRelease(releaseNumber: number | undefined): boolean {
  return releaseNumber !== undefined && Math.abs(releaseNumber - RELEASE_NUMBER) <= 1;
}

/** A release number as users know it, such as `0.10`. */
export function releaseName(releaseNumber: number | undefined): string {
  return releaseNumber === undefined ? '0.9 or older' : `0.${releaseNumber}`;
}
