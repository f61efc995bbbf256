/** The versions of Kubernetes whose API can be served. */

/** Oldest first. */
export const KUBERNETES_VERSIONS = [
  '1.32',
  '1.33',
  '1.34',
  '1.35',
  '1.36',
  '1.37',
  '1.38',
] as const;

/** A minor version, such as `1.34`. */
export type KubernetesVersion = (typeof KUBERNETES_VERSIONS)[number];

/** What a server serves unless it is told otherwise. */
export const DEFAULT_KUBERNETES_VERSION: KubernetesVersion = '1.38';

/** What `latest` means. It may be after the default. */
export const LATEST_KUBERNETES_VERSION = KUBERNETES_VERSIONS.reduce((_, later) => later);

/** A minor version, then a patch with a distribution's suffixes, or a wildcard, or EKS's `+`. */
const VERSION_FORM = /^v?(\d+\.\d+)(?:\.\d+(?:[-+][\w.+-]+)?|\.[x*]|\+)?$/;

/**
 * Reads `1.33`, `1.33.x`, `v1.33.4+k3s1`, `latest` and the like. Throws a `RangeError` that lists
 * the known ones.
 */
export function parseKubernetesVersion(text: string): KubernetesVersion {
  const given = text.trim().toLowerCase();
  if (given === 'latest') return LATEST_KUBERNETES_VERSION;
  const minor = VERSION_FORM.exec(given)?.[1];
  const version = KUBERNETES_VERSIONS.find((each) => each === minor);
  if (version !== undefined) return version;
  const known = KUBERNETES_VERSIONS.join(', ');
  throw new RangeError(`unknown Kubernetes version "${text}"; the known ones are ${known}`);
}

/** Whether `version` is `since` or a later one. */
export function isAtLeast(version: KubernetesVersion, since: KubernetesVersion): boolean {
  return KUBERNETES_VERSIONS.indexOf(version) >= KUBERNETES_VERSIONS.indexOf(since);
}
