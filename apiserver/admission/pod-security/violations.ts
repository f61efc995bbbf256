/** Finds a pod's violations of a standard, and formats them. */
import type { KubernetesVersion } from '../../features';
import { BASELINE } from './baseline';
import type { Check, Judge, Violation } from './check';
import type { CheckedPod } from './pod';
import type { Standard } from './policy';
import { RESTRICTED } from './restricted';

/** All violations, in Kubernetes' order. A server knows no standard later than its own version. */
export function violationsOf(
  standard: Standard,
  pod: CheckedPod,
  server: KubernetesVersion,
): readonly Violation[] {
  return judgesOf(standard, server)
    .map((judge) => judge(pod))
    .filter((violation) => violation !== undefined);
}

function judgesOf({ level, version }: Standard, server: KubernetesVersion): readonly Judge[] {
  if (level === 'privileged') return [];
  const minorOf = (text: string): number => Number(text.split('.')[1] ?? Infinity);
  const minor = Math.min(minorOf(version), minorOf(server));
  const judgeOf = ({ since }: Check): Judge | undefined =>
    since.findLast(([first]) => first <= minor)?.[1];
  const stricter = level === 'restricted' ? RESTRICTED.filter((each) => judgeOf(each)) : [];
  const replaced = new Set(stricter.map(({ replaces }) => replaces));
  return [...BASELINE.filter(({ id }) => !replaced.has(id)), ...stricter]
    .map(judgeOf)
    .filter((judge) => judge !== undefined);
}

/** Lists only the reasons, for a warning about many pods: `hostPort, privileged`. */
export function reasonsText(violations: readonly Violation[]): string {
  return violations.map(({ reason }) => reason).join(', ');
}

/** Lists reasons and details, for one pod: `hostPort (container "a" uses hostPort 80), …`. */
export function violationsText(violations: readonly Violation[]): string {
  return violations.map(({ reason, detail }) => `${reason} (${detail})`).join(', ');
}
