/**
 * Volumes of pods and persistent volumes (k8s: core/validation). Each has one source; the ones
 * that only old plugins knew are checked for the fields that they cannot do without.
 */
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
} from '../../../machinery/field-error';
import { dnsSubdomainProblems } from '../../../machinery/name-validation';
import type { Json, JsonObject } from '../../../machinery/object';
import { isJsonObject } from '../../../machinery/json';
import { listAt, textAt, valueAt } from '../fields';
import { claimSpec } from './claims';
import {
  all,
  each,
  fieldAt,
  fields,
  number,
  object,
  oneOf,
  present,
  required,
  text,
  type Check,
  type FieldErrors,
} from './check';
import { containerResourceReference, fieldReference } from '../workloads/pod/spec/downward-api';
import { dnsLabel, dnsSubdomain, fileMode, pathInVolume, pathWithoutBacksteps } from './formats';
import { amountOf } from './quantities';

const keyToPath = fields({ key: required(), path: required(pathInVolume), mode: fileMode });

const downwardFile: Check = all(
  fields({ path: required(pathInVolume) }),
  object((file, at) => {
    const byField = valueAt(file, 'fieldRef') !== undefined;
    const byResource = valueAt(file, 'resourceFieldRef') !== undefined;
    if (!byField && !byResource) {
      return [requiredField(at, 'one of fieldRef and resourceFieldRef is required')];
    }
    const detail = 'fieldRef and resourceFieldRef can not be specified simultaneously';
    return byField && byResource ? [invalidField(at, 'resource', detail)] : [];
  }),
  fields({
    fieldRef: fieldReference(
      'metadata.annotations',
      'metadata.labels',
      'metadata.name',
      'metadata.namespace',
      'metadata.uid',
    ),
    resourceFieldRef: containerResourceReference({ needsContainer: true }),
    mode: fileMode,
  }),
);

/** k8s names the volume, not the file. */
const downwardFiles: Check = (value, at) => listAt(value).flatMap((file) => downwardFile(file, at));

const tokenSeconds = all(
  number((found) => found >= 600, 'may not specify a duration less than 10 minutes'),
  number((found) => found <= 2 ** 32, 'may not specify a duration larger than 2^32 seconds'),
);

const projectedSources: Readonly<Record<string, Check>> = {
  secret: fields({ name: required(), items: each(keyToPath) }),
  configMap: fields({ name: required(), items: each(keyToPath) }),
  downwardAPI: fields({ items: downwardFiles }),
  serviceAccountToken: fields({ expirationSeconds: tokenSeconds, path: required(pathInVolume) }),
  clusterTrustBundle: fields({ path: required(pathInVolume) }),
};

const projectedSource: Check = all(
  fields(projectedSources),
  object((source, at) =>
    Object.keys(source).length > 1
      ? [forbiddenField(at, 'may not specify more than 1 volume type per source')]
      : [],
  ),
);

const csiDriver = all(
  required(),
  text((name) => dnsSubdomainProblems(name.toLowerCase())),
);

const secretReference = fields({ name: required(dnsSubdomain), namespace: required(dnsLabel) });

const absolutePath = all(
  required(),
  text((path) => (path.startsWith('/') ? [] : ['must be an absolute path'])),
);

/** Sources that pods and persistent volumes share, in the order in which k8s looks at them. */
const commonSources: Readonly<Record<string, Check>> = {
  hostPath: fields({
    path: required(pathWithoutBacksteps),
    type: oneOf(
      ...['', 'BlockDevice', 'CharDevice', 'Directory', 'DirectoryOrCreate'],
      ...['File', 'FileOrCreate', 'Socket'],
    ),
  }),
  gcePersistentDisk: fields({ pdName: required() }),
  awsElasticBlockStore: fields({ volumeID: required() }),
  nfs: fields({ server: required(), path: absolutePath }),
  iscsi: fields({ targetPortal: required(), iqn: required() }),
  glusterfs: fields({ endpoints: required(), path: required() }),
  flocker: all(),
  rbd: fields({ monitors: required(), image: required() }),
  cinder: fields({ volumeID: required() }),
  cephfs: fields({ monitors: required() }),
  quobyte: fields({ volume: required() }),
  fc: all(),
  flexVolume: fields({ driver: required() }),
  azureFile: fields({ secretName: required(), shareName: required() }),
  vsphereVolume: fields({ volumePath: required() }),
  photonPersistentDisk: fields({ pdID: required() }),
  portworxVolume: fields({ volumeID: required() }),
  azureDisk: fields({ diskName: required(), diskURI: required() }),
  storageos: fields({ volumeName: required(dnsLabel) }),
  scaleIO: fields({ gateway: required(), system: required(), volumeName: required() }),
};

const podSources: Readonly<Record<string, Check>> = {
  emptyDir: fields({
    sizeLimit: present((value, at) =>
      amountOf(value) < 0n
        ? [forbiddenField(at, 'SizeLimit field must be a valid resource quantity')]
        : [],
    ),
  }),
  gitRepo: fields({ repository: required() }),
  secret: fields({ secretName: required(), defaultMode: fileMode, items: each(keyToPath) }),
  persistentVolumeClaim: fields({ claimName: required() }),
  downwardAPI: all(fields({ defaultMode: fileMode }), (value, at) =>
    downwardFiles(valueAt(value, 'items'), at),
  ),
  configMap: fields({ name: required(), defaultMode: fileMode, items: each(keyToPath) }),
  projected: fields({ defaultMode: fileMode, sources: each(projectedSource) }),
  csi: fields({ driver: csiDriver, nodePublishSecretRef: fields({ name: required() }) }),
  ephemeral: fields({ volumeClaimTemplate: required(fields({ spec: claimSpec })) }),
  image: fields({
    reference: required(),
    pullPolicy: oneOf('Always', 'IfNotPresent', 'Never'),
  }),
  ...commonSources,
};

/** Sources of persistent volumes. */
export const persistentSources: Readonly<Record<string, Check>> = {
  ...commonSources,
  local: fields({ path: required(pathWithoutBacksteps) }),
  csi: fields({
    driver: csiDriver,
    volumeHandle: required(),
    controllerPublishSecretRef: secretReference,
    controllerExpandSecretRef: secretReference,
    nodePublishSecretRef: secretReference,
    nodeExpandSecretRef: secretReference,
  }),
};

/** Exactly one source, and a valid one. */
export function oneSource(sources: Readonly<Record<string, Check>>): Check {
  return object((volume, at) => {
    const [first, ...others] = Object.keys(sources).filter((name) => isJsonObject(volume[name]));
    if (first === undefined) return [requiredField(at, 'must specify a volume type')];
    const check = sources[first] ?? all();
    return [
      ...check(volume[first], fieldAt(at, first)),
      ...others.map((name) =>
        forbiddenField(fieldAt(at, name), 'may not specify more than 1 volume type'),
      ),
    ];
  });
}

const podSource = oneSource(podSources);

/** Errors of a pod's volumes, and the valid ones by name: containers may mount those alone. */
export function checkVolumes(
  volumes: readonly Json[],
  at: string,
): { readonly errors: FieldErrors; readonly valid: ReadonlyMap<string, JsonObject> } {
  const valid = new Map<string, JsonObject>();
  const errors: FieldErrors[number][] = [];
  for (const [i, volume] of volumes.entries()) {
    if (!isJsonObject(volume)) continue;
    const place = `${at}[${String(i)}]`;
    const name = textAt(volume, 'name');
    const found = [
      ...podSource(volume, place),
      ...required(dnsLabel)(volume['name'], `${place}.name`),
      ...(valid.has(name) ? [duplicateField(`${place}.name`, name)] : []),
    ];
    if (found.length === 0) valid.set(name, volume);
    errors.push(...found);
  }
  return { errors, valid };
}
