/**
 * The order of a group's versions, the preferred one first: v2, v1, v1beta2, v1beta1, v1alpha1, and
 * then all other names. k8s: apimachinery/pkg/version, CompareKubeAwareVersionStrings.
 */

const stages = ['', 'beta', 'alpha'];

/** Negative if `a` comes before `b`. */
export function compareVersions(a: string, b: string): number {
  const left = rankOf(a);
  const right = rankOf(b);
  const difference = left.findIndex((part, i) => part !== right[i]);
  if (difference !== -1) return (left[difference] ?? 0) - (right[difference] ?? 0);
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Smaller is better: known form, stage, major and minor number. */
function rankOf(version: string): readonly number[] {
  const match = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version);
  if (match === null) return [1, 0, 0, 0];
  const [, major, stage = '', minor = '0'] = match;
  return [0, stages.indexOf(stage), -Number(major), -Number(minor)];
}
