/** The versions of Kubernetes whose API can be served. */

/** Oldest first. */
export const KUBERNETES_VERSIONS = ['1.32', '1.33', '1.34', '1.35', '1.36'] as const;

/** A minor version, such as `1.34`. */
export type KubernetesVersion = (typeof KUBERNETES_VERSIONS)[number];

/** What a server serves unless it is told otherwise. */
export const DEFAULT_KUBERNETES_VERSION: KubernetesVersion = '1.36';

/** Reads `1.33`, `v1.33`, `1.33.4` or `1.33.x`. Throws a `RangeError` that lists the known ones. */
export function parseKubernetesVersion(text: string): KubernetesVersion {
  const minor = /^v?(\d+\.\d+)(?:\.(?:\d+|x))?$/.exec(text.trim())?.[1];
  const version = KUBERNETES_VERSIONS.find((each) => each === minor);
  if (version !== undefined) return version;
  const known = KUBERNETES_VERSIONS.join(', ');
  throw new RangeError(`unknown Kubernetes version "${text}"; the known ones are ${known}`);
}

/** Whether `version` is `since` or a later one. */
export function isAtLeast(version: KubernetesVersion, since: KubernetesVersion): boolean {
  return KUBERNETES_VERSIONS.indexOf(version) >= KUBERNETES_VERSIONS.indexOf(since);
}
