/** The volumes of a pod (k8s: core/validation). */
import type { FeatureGates } from '../../../../../features';
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
} from '../../../../../machinery/field-error';
import { listAt, textAt } from '../../../../../machinery/fields';
import { dnsSubdomainProblems } from '../../../../../machinery/name-validation';
import type { JsonObject, ObjectMeta } from '../../../../../machinery/object';
import {
  all,
  collect,
  each,
  eachUnindexed,
  fields,
  forbidden,
  isRepeat,
  misplaced,
  number,
  object,
  oneOf,
  optional,
  required,
  when,
  type FieldErrors,
} from '../../../validation/check';
import { claimSpec } from '../../../validation/claims';
import {
  descendingPath,
  dnsLabel,
  dnsSubdomain,
  fileMode,
  fileOwner,
  pathInVolume,
} from '../../../validation/formats';
import { amountOf } from '../../../validation/quantities';
import {
  commonSources,
  driverName,
  iscsiInterfaceProblems,
  oneSource,
} from '../../../validation/volumes';
import { templateMetadata } from '../../template-metadata';
import { certificatePaths, podCertificateSource, trustBundleSource } from './certificate-sources';
import { containerResourceReference, fieldReference } from './downward-api';

const keysToPaths = each(
  fields({ key: required(), path: required(pathInVolume), mode: fileMode, user: fileOwner }),
);

const fileField = fields({
  fieldRef: fieldReference(
    'metadata.annotations',
    'metadata.labels',
    'metadata.name',
    'metadata.namespace',
    'metadata.uid',
  ),
});
const fileResource = fields({
  resourceFieldRef: containerResourceReference({ needsContainer: true }),
});

const fileContent = object((file, at) => {
  const hasResource = file['resourceFieldRef'] !== undefined;
  if (file['fieldRef'] === undefined) {
    return hasResource
      ? fileResource(file, at)
      : [requiredField(at, 'one of fieldRef and resourceFieldRef is required')];
  }
  const detail = 'fieldRef and resourceFieldRef can not be specified simultaneously';
  return [...fileField(file, at), ...(hasResource ? [invalidField(at, 'resource', detail)] : [])];
});

const downwardFiles = misplaced(
  'items',
  eachUnindexed(
    all(
      fields({ path: required(pathInVolume) }),
      fileContent,
      fields({ mode: fileMode, user: fileOwner }),
    ),
  ),
);

const projection = all(
  fields({
    secret: fields({ name: required(), items: keysToPaths }),
    configMap: fields({ name: required(), items: keysToPaths }),
    downwardAPI: downwardFiles,
    serviceAccountToken: fields({
      expirationSeconds: all(
        number((found) => found >= 600, 'may not specify a duration less than 10 minutes'),
        number((found) => found <= 2 ** 32, 'may not specify a duration larger than 2^32 seconds'),
      ),
      user: fileOwner,
    }),
    clusterTrustBundle: trustBundleSource,
    podCertificate: podCertificateSource,
  }),
  when(
    (source) => Object.keys(source).length > 1,
    forbidden('may not specify more than 1 volume type per source'),
  ),
);

const distinctProjectedPaths = object((projected, at) => {
  const paths = new Set<string>();
  return collect(listAt(projected, 'sources'), (source) => [
    ...collect(['secret', 'configMap', 'downwardAPI'], (kind) =>
      collect(listAt(source, kind, 'items'), (item) => {
        const path = textAt(item, 'path');
        if (path === '' || !isRepeat(paths, path)) return [];
        const shown = kind === 'downwardAPI' ? path : textAt(source, kind, 'name');
        return [invalidField(at, shown, 'conflicting duplicate paths')];
      }),
    ),
    ...certificatePaths(source)
      .filter((path) => isRepeat(paths, path))
      .map((path) => invalidField(at, path, 'conflicting duplicate paths')),
  ]);
});

const tokenPath = misplaced('serviceAccountToken', fields({ path: required(pathInVolume) }));

const sizeLimit = optional((value, at) =>
  amountOf(value) < 0n
    ? [forbiddenField(at, 'SizeLimit field must be a valid resource quantity')]
    : [],
);

const directoryMode = number(
  (mode) => mode >= 0 && mode <= 0o1777,
  'must be a number between 0 and 01777 (octal), both inclusive',
);

/** Checks a volume's source. The order is the one in which Kubernetes looks for it. */
const source = oneSource({
  emptyDir: fields({ sizeLimit, mode: directoryMode }),
  hostPath: commonSources.hostPath,
  gitRepo: fields({ repository: required(), directory: descendingPath }),
  gcePersistentDisk: commonSources.gcePersistentDisk,
  awsElasticBlockStore: commonSources.awsElasticBlockStore,
  secret: fields({
    secretName: required(),
    defaultMode: fileMode,
    defaultUser: fileOwner,
    items: keysToPaths,
  }),
  nfs: commonSources.nfs,
  iscsi: commonSources.iscsi,
  glusterfs: commonSources.glusterfs,
  flocker: commonSources.flocker,
  persistentVolumeClaim: fields({ claimName: required() }),
  rbd: commonSources.rbd,
  cinder: commonSources.cinder,
  cephfs: commonSources.cephfs,
  quobyte: commonSources.quobyte,
  downwardAPI: all(fields({ defaultMode: fileMode, defaultUser: fileOwner }), downwardFiles),
  fc: commonSources.fc,
  flexVolume: commonSources.flexVolume,
  configMap: fields({
    name: required(),
    defaultMode: fileMode,
    defaultUser: fileOwner,
    items: keysToPaths,
  }),
  azureFile: commonSources.azureFile,
  vsphereVolume: commonSources.vsphereVolume,
  photonPersistentDisk: commonSources.photonPersistentDisk,
  portworxVolume: commonSources.portworxVolume,
  azureDisk: commonSources.azureDisk,
  storageos: commonSources.storageos,
  projected: all(
    fields({ defaultMode: fileMode, defaultUser: fileOwner, sources: each(projection) }),
    distinctProjectedPaths,
    misplaced('sources', eachUnindexed(tokenPath)),
  ),
  scaleIO: commonSources.scaleIO,
  csi: all(
    fields({ driver: driverName, nodePublishSecretRef: fields({ name: required() }) }),
    misplaced('nodePublishSecretRef', fields({ name: dnsSubdomain })),
  ),
  ephemeral: fields({
    volumeClaimTemplate: required(fields({ metadata: templateMetadata, spec: claimSpec })),
  }),
  image: fields({ pullPolicy: required(oneOf('Always', 'IfNotPresent', 'Never')) }),
});

const templateVolume = all(source, fields({ name: required(dnsLabel) }));
const podVolume = all(templateVolume, fields({ image: fields({ reference: required() }) }));

/** The name of the claim that is created for an ephemeral volume, if the pod's name is known. */
function generatedClaimName(volume: JsonObject, pod: ObjectMeta | undefined): string | undefined {
  if (volume['ephemeral'] === undefined || pod?.name === undefined) return undefined;
  return `${pod.name}-${textAt(volume, 'name')}`;
}

/** Problems of the names that are derived from the volume's. */
function derivedNameProblems(volume: JsonObject, pod: ObjectMeta | undefined): readonly string[] {
  const name = textAt(volume, 'name');
  const claim = generatedClaimName(volume, pod);
  if (claim === undefined || name === '') return iscsiInterfaceProblems(name, volume['iscsi']);
  return dnsSubdomainProblems(claim).map(
    (problem) => `PVC name ${JSON.stringify(claim)}: ${problem}`,
  );
}

/**
 * Errors of the volumes, and the valid ones by name: containers may mount only those. `pod` is
 * undefined in a template.
 */
export function checkVolumes(
  volumes: readonly JsonObject[],
  at: string,
  pod: ObjectMeta | undefined,
  gates: FeatureGates,
): { readonly errors: FieldErrors; readonly valid: ReadonlyMap<string, JsonObject> } {
  const needsReference = pod !== undefined || gates.isEnabled('TemplateImageReferenceRequired');
  const valid = new Map<string, JsonObject>();
  const generated = new Set(volumes.map((volume) => generatedClaimName(volume, pod)));
  const errors = collect(volumes, (volume, i) => {
    const path = `${at}[${i}]`;
    const name = textAt(volume, 'name');
    const found = [
      ...(needsReference ? podVolume : templateVolume)(volume, path),
      ...derivedNameProblems(volume, pod).map((problem) =>
        invalidField(`${path}.name`, name, problem),
      ),
    ];
    if (valid.has(name)) found.push(duplicateField(`${path}.name`, name));
    if (found.length === 0) valid.set(name, volume);
    const claim = textAt(volume, 'persistentVolumeClaim', 'claimName');
    if (generated.has(claim)) {
      const detail = 'must not reference a PVC that gets created for an ephemeral volume';
      found.push(invalidField(`${path}.persistentVolumeClaim.claimName`, claim, detail));
    }
    return found;
  });
  return { errors, valid };
}
