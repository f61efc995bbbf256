/** Finds a pod's violations of a standard, and formats them. */
import { BASELINE } from './baseline';
import type { Check, Judge, Violation } from './check';
import type { CheckedPod } from './pod';
import type { Standard } from './policy';
import { RESTRICTED } from './restricted';

/** All violations, in Kubernetes' order; none for a pod that meets the standard. */
export function violationsOf(standard: Standard, pod: CheckedPod): readonly Violation[] {
  return judgesOf(standard)
    .map((judge) => judge(pod))
    .filter((violation) => violation !== undefined);
}

function judgesOf({ level, version }: Standard): readonly Judge[] {
  if (level === 'privileged') return [];
  const minor = version === 'latest' ? Infinity : Number(version.slice('v1.'.length));
  const judgeOf = ({ since }: Check): Judge | undefined =>
    since.findLast(([first]) => first <= minor)?.[1];
  const stricter = level === 'restricted' ? RESTRICTED.filter((each) => judgeOf(each)) : [];
  const replaced = new Set(stricter.map(({ replaces }) => replaces));
  return [...BASELINE.filter(({ id }) => !replaced.has(id)), ...stricter]
    .map(judgeOf)
    .filter((judge) => judge !== undefined);
}

/** `hostPort, privileged`: for many pods at once. */
export function reasonsText(violations: readonly Violation[]): string {
  return violations.map(({ reason }) => reason).join(', ');
}

/** `hostPort (container "a" uses hostPort 80), …`: for one pod. */
export function violationsText(violations: readonly Violation[]): string {
  return violations.map(({ reason, detail }) => `${reason} (${detail})`).join(', ');
}
