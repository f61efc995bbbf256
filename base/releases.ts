/**
 * Which releases work together: each one only with its neighbours. Handshakes carry a release
 * number, which is N for version 0.N.x, and both ends reject a number that is further away.
 */

/** The number of this code's release. Raise it in the first commit after a release. */
export const RELEASE_NUMBER = 10;

/** The upgrade step for members whose releases do not work together. */
export const UPGRADE_STEP = 'stop all members, and start the new release';

/** Why a start that asks to hold the storage format fails. `option` is its name there. */
export function heldFormatRefusal(option: string): string {
  return (
    `${option} cannot be honoured: the first start of this release converts the data, and 0.9.0 ` +
    'then no longer opens it. Nothing was changed. Remove the option to upgrade. The way back is ' +
    "a backup in etcd's format (keelson snapshot save --format etcd), which 0.9.0 restores."
  );
}

/** Whether this code works with a process of that release. */
export function isCompatibleRelease(releaseNumber: number): boolean {
  return Math.abs(releaseNumber - RELEASE_NUMBER) <= 1;
}

/** A release number as users know it, such as `0.10`. */
export function releaseName(releaseNumber: number): string {
  return `0.${releaseNumber}`;
}
