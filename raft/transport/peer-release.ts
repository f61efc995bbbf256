/** Decides from a hello whether its sender's release may run beside this one (N13). */
import {
  isCompatibleRelease,
  RELEASE_NUMBER,
  releaseName,
  UPGRADE_STEP,
} from '../../base/releases';
import type { Hello } from './codec';

/** The last release whose hellos have no number, and the first whose members send `run`. */
const UNNUMBERED_RELEASE = 9;

/**
 * Why the sender is rejected, or undefined. Both ends log the text, so it reads the same for
 * either, and it fits a close frame. `expectsRun` is false for a program's own transport, which
 * sends no `run` in any release.
 */
export function releaseObjection(
  { release, run }: Pick<Hello, 'release' | 'run'>,
  expectsRun: boolean,
): string | undefined {
  if (release === undefined && run === undefined && expectsRun) {
    return objectionTo(`${releaseName(UNNUMBERED_RELEASE - 1)} or older`);
  }
  const number = release ?? UNNUMBERED_RELEASE;
  return isCompatibleRelease(number) ? undefined : objectionTo(releaseName(number));
}

function objectionTo(name: string): string {
  return `keelson ${name} cannot run beside ${releaseName(RELEASE_NUMBER)}: ${UPGRADE_STEP}`;
}
