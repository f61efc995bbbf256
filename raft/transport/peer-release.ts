/** Decides from a hello whether its sender's release may run beside this one (N13). */
import {
  isCompatibleRelease,
  RELEASE_NUMBER,
  releaseName,
  UPGRADE_STEP,
} from '../../base/releases';

/**
 * Why the sender is rejected, or undefined. Both ends log the text, so it reads the same for
 * either, and it fits a close frame.
 */
export function releaseObjection(release: number | undefined): string | undefined {
  if (isCompatibleRelease(release)) return undefined;
  const own = releaseName(RELEASE_NUMBER);
  return `keelson ${releaseName(release)} cannot run beside ${own}: ${UPGRADE_STEP}`;
}
