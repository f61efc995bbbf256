/** What a Pod needs from other objects before it starts, with the kubelet's messages. Pure. */
import type {
  ConfigMap,
  Container,
  KeyToPath,
  PersistentVolumeClaim,
  Pod,
  Secret,
  Volume,
} from '../../apiserver/controllers';
import { usedVolumes } from '../claim-users';
import { claimsOf, ownershipProblem, type ClaimUse } from '../scheduler';

/** Looks up objects in the Pod's namespace. */
export interface Referenced {
  readonly Secret: (name: string) => Secret | undefined;
  readonly ConfigMap: (name: string) => ConfigMap | undefined;
  readonly PersistentVolumeClaim: (name: string) => PersistentVolumeClaim | undefined;
}

/** A Secret or ConfigMap that must exist and have these keys. */
export interface Need {
  readonly kind: 'Secret' | 'ConfigMap';
  readonly name: string;
  readonly keys: readonly string[];
  /** A file can come from a ConfigMap's `binaryData`, but a variable cannot. */
  readonly isFile?: boolean;
}

interface Source {
  readonly name?: string | undefined;
  readonly optional?: boolean | undefined;
  readonly key?: string;
  readonly items?: readonly KeyToPath[] | undefined;
}

type Configured = Pick<Container, 'env' | 'envFrom'>;

/** A ConfigMap that no Pod waits for: all mount it, but a server without a CA lacks it. */
const ROOT_CA = 'kube-root-ca.crt';

/** The objects whose absence would block the Pod. */
export function referencesOf(pod: Pod): readonly { kind: keyof Referenced; name: string }[] {
  return [
    ...podNeeds(pod),
    ...claimsOf(pod).map(({ name }) => ({ kind: 'PersistentVolumeClaim' as const, name })),
  ];
}

/** Each Secret and ConfigMap that is missing or incomplete, with the keys that it lacks. */
export function unmetNeeds(pod: Pod, objects: Pick<Referenced, Need['kind']>): readonly Need[] {
  const unmet = new Map<string, Need>();
  for (const need of podNeeds(pod)) {
    const { kind, name } = need;
    const object = objects[kind](name);
    const keys = object === undefined ? need.keys : missingKeys(need, object);
    if (object !== undefined && keys.length === 0) continue;
    const known = unmet.get(`${kind} ${name}`)?.keys ?? [];
    unmet.set(`${kind} ${name}`, { kind, name, keys: [...new Set([...known, ...keys])] });
  }
  return [...unmet.values()];
}

/** `Secret tls`, or `Secret tls (keys a, b)`. */
export function describeNeed({ kind, name, keys }: Need): string {
  const noun = keys.length === 1 ? 'key' : 'keys';
  return `${kind} ${name}${keys.length === 0 ? '' : ` (${noun} ${keys.join(', ')})`}`;
}

/** Why a container's environment cannot be built. */
export function environmentProblem(
  { metadata }: Pod,
  container: Configured,
  objects: Referenced,
): string | undefined {
  return firstProblem(
    environmentNeeds(container),
    objects,
    ({ kind, name }, key) => `couldn't find key ${key} in ${kind} ${metadata.namespace}/${name}`,
  );
}

/** Why the Pod's volumes cannot be mounted. */
export function volumeProblem(pod: Pod, objects: Referenced): string | undefined {
  const volumes = usedVolumes(pod);
  for (const volume of volumes) {
    const problem = firstProblem(volumeNeeds(volume), objects, ({ kind }, key) =>
      kind === 'Secret'
        ? `references non-existent secret key: ${key}`
        : `configmap references non-existent config key: ${key}`,
    );
    if (problem !== undefined)
      return `MountVolume.SetUp failed for volume "${volume.name}" : ${problem}`;
  }
  for (const use of claimsOf(pod)) {
    const { volume, name } = use;
    const cause = claimProblem(pod, use, objects.PersistentVolumeClaim(name));
    if (cause === undefined || !volumes.some((each) => each.name === volume)) continue;
    return (
      `Unable to attach or mount volumes: unmounted volumes=[${volume}], unattached volumes=[], ` +
      `failed to process volumes=[${volume}]: error processing PVC ${pod.metadata.namespace}/${name}: ${cause}`
    );
  }
  return undefined;
}

function claimProblem(
  pod: Pod,
  use: ClaimUse,
  claim: PersistentVolumeClaim | undefined,
): string | undefined {
  if (claim === undefined) {
    return `failed to fetch PVC from API server: persistentvolumeclaims "${use.name}" not found`;
  }
  return (
    ownershipProblem(pod, use, claim) ??
    (claim.status.phase === 'Bound' ? modeProblem(pod, use, claim) : 'PVC is not bound')
  );
}

function modeProblem(
  { spec: { initContainers = [], containers } }: Pod,
  { volume }: ClaimUse,
  { spec: { volumeMode = 'Filesystem' } }: PersistentVolumeClaim,
): string | undefined {
  const wrong = volumeMode === 'Block' ? 'volumeMounts' : 'volumeDevices';
  return [...initContainers, ...containers].some((each) =>
    each[wrong]?.some(({ name }) => name === volume),
  )
    ? `volume ${volume} has volumeMode ${volumeMode}, but is specified in ${wrong}`
    : undefined;
}

function firstProblem(
  needs: readonly Need[],
  objects: Referenced,
  missingKey: (need: Need, key: string) => string,
): string | undefined {
  for (const need of needs) {
    const object = objects[need.kind](need.name);
    if (object === undefined) return `${need.kind.toLowerCase()} "${need.name}" not found`;
    const [key] = missingKeys(need, object);
    if (key !== undefined) return missingKey(need, key);
  }
  return undefined;
}

function missingKeys(need: Need, object: Secret | ConfigMap): readonly string[] {
  const binaryData = need.isFile === true && 'binaryData' in object ? object.binaryData : {};
  const data = { ...object.data, ...binaryData };
  return need.keys.filter((each) => !Object.hasOwn(data, each));
}

function podNeeds(pod: Pod): readonly Need[] {
  const { initContainers = [], containers, ephemeralContainers = [] } = pod.spec;
  return [
    ...[...initContainers, ...containers, ...ephemeralContainers].flatMap(environmentNeeds),
    ...usedVolumes(pod).flatMap(volumeNeeds),
  ];
}

function environmentNeeds({ envFrom = [], env = [] }: Configured): readonly Need[] {
  return [
    ...envFrom.flatMap(({ secretRef, configMapRef }) => needsOf(secretRef, configMapRef)),
    ...env.flatMap(({ valueFrom }) => needsOf(valueFrom?.secretKeyRef, valueFrom?.configMapKeyRef)),
  ];
}

function volumeNeeds({ secret, configMap, projected }: Volume): readonly Need[] {
  return [
    ...needsOf(secret && { ...secret, name: secret.secretName }, configMap),
    ...(projected?.sources ?? []).flatMap((source) => needsOf(source.secret, source.configMap)),
  ]
    .filter(({ kind, name }) => kind !== 'ConfigMap' || name !== ROOT_CA)
    .map((need) => ({ ...need, isFile: true }));
}

function needsOf(secret: Source | undefined, configMap: Source | undefined): readonly Need[] {
  const source = secret ?? configMap;
  if (source === undefined || source.optional === true) return [];
  const keys = source.key === undefined ? (source.items ?? []).map(({ key }) => key) : [source.key];
  return [{ kind: secret === undefined ? 'ConfigMap' : 'Secret', name: source.name ?? '', keys }];
}
