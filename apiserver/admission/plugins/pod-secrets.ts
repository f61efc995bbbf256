/** Which Secrets a pod may reference, for the ServiceAccount plugin. Messages are Kubernetes'. */
import { objectsAt, textAt, valueAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';

/** A reference to a Secret, and how a message describes its place. */
interface SecretUse {
  readonly secret: string;
  readonly place: string;
}

const ENFORCE = 'kubernetes.io/enforce-mountable-secrets';
/** What Go's `strconv.ParseBool` reads as true. */
const TRUE = /^(1|t|T|true|True|TRUE)$/;

const CONTAINER_LISTS = {
  initContainers: 'init container',
  containers: 'container',
  ephemeralContainers: 'ephemeral container',
};

/** Returns why a mirror pod is rejected: a kubelet must not gain credentials by creating one. */
export function mirrorPodProblem(pod: KubernetesObject): string | undefined {
  if (textAt(pod, 'spec', 'serviceAccountName') !== '') {
    return 'a mirror pod may not reference service accounts';
  }
  const volumes = objectsAt(pod, 'spec', 'volumes');
  const projections = volumes.flatMap((volume) => objectsAt(volume, 'projected', 'sources'));
  const secrets = [...usedSecrets(pod), ...namesIn(objectsAt(pod, 'spec', 'imagePullSecrets'))];
  if (secrets.some((name) => name !== '')) return 'a mirror pod may not reference secrets';
  return projections.some((source) => valueAt(source, 'serviceAccountToken') !== undefined)
    ? 'a mirror pod may not use ServiceAccountToken volume projections'
    : undefined;
}

/** Returns the first reference to a Secret that the account does not list, if it enforces that. */
export function unlistedSecretProblem(
  pod: KubernetesObject,
  account: KubernetesObject,
  { checksEveryUse = false } = {},
): string | undefined {
  if (!TRUE.test(account.metadata.annotations?.[ENFORCE] ?? '')) return undefined;
  const name = account.metadata.name ?? '';
  const because = `is not allowed because service account ${name} does not reference that`;
  const listed = new Set(namesIn(objectsAt(account, 'secrets')));
  const unlisted = [...new Set(usedSecrets(pod)).difference(listed)].sort();
  if (checksEveryUse && unlisted.length > 0) {
    const names = unlisted.map((each) => JSON.stringify(each)).join(' ');
    return (
      `pod references secrets [${names}] which are not allowed because service account ${name} ` +
      'does not reference them'
    );
  }
  const use = mountedSecrets(pod).find(({ secret }) => !listed.has(secret));
  if (use !== undefined) return `${use.place} secret.secretName="${use.secret}" ${because} secret`;
  const pullable = new Set(namesIn(objectsAt(account, 'imagePullSecrets')));
  for (const [i, secret] of namesIn(objectsAt(pod, 'spec', 'imagePullSecrets')).entries()) {
    if (pullable.has(secret)) continue;
    return `imagePullSecrets[${String(i)}].name="${secret}" ${because} imagePullSecret`;
  }
  return undefined;
}

/** The Secrets of all volumes and containers. */
function usedSecrets(pod: KubernetesObject): readonly string[] {
  const volumes = objectsAt(pod, 'spec', 'volumes');
  const projections = volumes.flatMap((volume) => objectsAt(volume, 'projected', 'sources'));
  return [
    ...mountedSecrets(pod).map(({ secret }) => secret),
    ...projections.map((source) => textAt(source, 'secret', 'name')),
    ...volumes.flatMap(driverSecrets),
  ].filter((name) => name !== '');
}

function mountedSecrets(pod: KubernetesObject): readonly SecretUse[] {
  const inVolumes = objectsAt(pod, 'spec', 'volumes').map((volume) => ({
    secret: textAt(volume, 'secret', 'secretName'),
    place: 'volume with',
  }));
  const inContainers = Object.entries(CONTAINER_LISTS).flatMap(([list, label]) =>
    objectsAt(pod, 'spec', list).flatMap((container) => environmentSecrets(container, label)),
  );
  return [...inVolumes, ...inContainers].filter(({ secret }) => secret !== '');
}

function environmentSecrets(container: JsonObject, label: string): readonly SecretUse[] {
  const subject = `${label} ${textAt(container, 'name')}`;
  return [
    ...objectsAt(container, 'env').map((variable) => ({
      secret: textAt(variable, 'valueFrom', 'secretKeyRef', 'name'),
      place: `${subject} with envVar ${textAt(variable, 'name')} referencing`,
    })),
    ...objectsAt(container, 'envFrom').map((source) => ({
      secret: textAt(source, 'secretRef', 'name'),
      place: `${subject} with envFrom referencing`,
    })),
  ];
}

/** The credentials of storage drivers, which all use one of three field names. */
function driverSecrets(volume: JsonObject): readonly string[] {
  return Object.values(volume).flatMap((source) => [
    textAt(source, 'secretName'),
    textAt(source, 'secretRef', 'name'),
    textAt(source, 'nodePublishSecretRef', 'name'),
  ]);
}

function namesIn(references: readonly JsonObject[]): readonly string[] {
  return references.map((reference) => textAt(reference, 'name'));
}
