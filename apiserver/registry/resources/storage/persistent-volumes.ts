/** PersistentVolumes (k8s: core/validation, api/persistentvolume). */
import {
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
} from '../../../machinery/field-error';
import { listAt, objectAt, objectsAt, textAt, valueAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import type { Strategy } from '../../strategy';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, printer, scalarText, unset } from '../printers/columns';
import {
  accessModesText,
  phaseText,
  storageClassText,
  volumeModeCells,
  volumeModeColumns,
} from '../printers/volumes';
import {
  allChanges,
  always,
  immutableValue,
  onChange,
  type ChangeCheck,
} from '../validation/change';
import {
  all,
  eachEntry,
  fields,
  forbidden,
  object,
  oneOf,
  required,
  requiredPointer,
  when,
  type Check,
} from '../validation/check';
import { accessModes, positiveErrors, volumeMode } from '../validation/claims';
import { dnsSubdomain } from '../validation/formats';
import { warningsAt } from '../validation/lists';
import { nodeLabelWarnings } from '../validation/node-labels';
import { withOlderCauses } from '../validation/older-causes';
import { nodeSelector, uncheckedNodeValues } from '../validation/scheduling';
import {
  emptyDriverName,
  iscsiInterfaceProblems,
  oneSource,
  persistentSources,
} from '../validation/volumes';
import { volumeSource } from '../workloads/pod/defaults';
import { attributesClassName, classAnnotationWarnings } from './volume-claims';

const capacity: Check = (value, at) => {
  const names = Object.keys(objectAt(value));
  return [
    ...(names.length === 0 ? [requiredField(at, '')] : []),
    ...(sameJson(names, ['storage']) ? [] : [unsupportedField(at, value ?? null, ['storage'])]),
    ...eachEntry((_, amount, path) => positiveErrors(amount, path))(value, at),
  ];
};

const recyclesRoot = (spec: JsonObject): boolean =>
  spec['persistentVolumeReclaimPolicy'] === 'Recycle' &&
  /^(\/\.?)+$/.test(textAt(spec, 'hostPath', 'path'));

const volumeSpec = all(
  fields({
    accessModes: required(accessModes),
    capacity,
    persistentVolumeReclaimPolicy: oneOf('Delete', 'Recycle', 'Retain'),
    nodeAffinity: fields({
      required: required(nodeSelector, 'must specify required node constraints'),
    }),
  }),
  oneSource(persistentSources),
  when(
    ({ local }) => local !== undefined,
    fields({ nodeAffinity: requiredPointer('Local volume requires node affinity') }),
  ),
  when(
    recyclesRoot,
    fields({
      persistentVolumeReclaimPolicy: forbidden("may not be 'recycle' for a hostPath mount of '/'"),
    }),
  ),
  fields({ storageClassName: dnsSubdomain, volumeMode }),
  when(
    (spec) => spec['volumeAttributesClassName'] !== undefined,
    fields({
      volumeAttributesClassName: required(dnsSubdomain, 'an empty string is disallowed'),
      csi: requiredPointer('has to be specified when using volumeAttributesClassName'),
    }),
  ),
);

const iscsiInterface = object((volume) => {
  const source = objectAt(volume, 'spec', 'iscsi');
  return iscsiInterfaceProblems(textAt(volume, 'metadata', 'name'), source).map((problem) =>
    invalidField('spec.iscsi.targetportal', source['targetPortal'], problem),
  );
});

const withoutExpandSecret = fill.inside('csi', fill.without('controllerExpandSecretRef'));

/** The source may only gain the secret for expansion. k8s appends a diff to the message. */
const sourceChange: ChangeCheck = (volume, old) => {
  const before = objectAt(old, 'spec');
  const hadSecret = valueAt(before, 'csi', 'controllerExpandSecretRef') !== undefined;
  const spec = hadSecret ? objectAt(volume, 'spec') : withoutExpandSecret(objectAt(volume, 'spec'));
  if (Object.keys(persistentSources).every((name) => sameJson(spec[name], before[name]))) return [];
  const at = 'spec.persistentvolumesource';
  return [forbiddenField(at, `${at} is immutable after creation\n`)];
};

const GA_LABELS: ReadonlyMap<string, string> = new Map([
  ['beta.kubernetes.io/arch', 'kubernetes.io/arch'],
  ['beta.kubernetes.io/instance-type', 'node.kubernetes.io/instance-type'],
  ['beta.kubernetes.io/os', 'kubernetes.io/os'],
  ['failure-domain.beta.kubernetes.io/region', 'topology.kubernetes.io/region'],
  ['failure-domain.beta.kubernetes.io/zone', 'topology.kubernetes.io/zone'],
]);

const affinityChange: ChangeCheck = (volume, old) => {
  if (valueAt(old, 'spec', 'nodeAffinity') === undefined) return [];
  const termsOf = (found: JsonObject): readonly JsonObject[] =>
    objectsAt(found, 'spec', 'nodeAffinity', 'required', 'nodeSelectorTerms');
  const terms = termsOf(volume);
  const expected = termsOf(old).map((term, i) => withUpgradedLabels(term, terms[i]));
  if (sameJson(terms, expected)) return [];
  const detail = 'field is immutable, except for updating from beta label to GA';
  return [invalidField('nodeAffinity', valueAt(volume, 'spec', 'nodeAffinity'), detail)];
};

/** The old term, with each beta label replaced by its GA label where the new term does so. */
function withUpgradedLabels(old: JsonObject, term: JsonObject | undefined): JsonObject {
  if (old['matchExpressions'] === undefined) return old;
  const matchExpressions = objectsAt(old, 'matchExpressions').map((expression, i) => {
    const key = textAt(listAt(term, 'matchExpressions')[i], 'key');
    return key === GA_LABELS.get(textAt(expression, 'key')) ? { ...expression, key } : expression;
  });
  return { ...old, matchExpressions };
}

/** By source, as the warning spells it: the releases that deprecated and disabled it. */
const REMOVED_SOURCES = {
  cephfs: ['1.28', '1.31'],
  photonPersistentDisk: ['1.11', '1.16'],
  scaleIO: ['1.16', '1.22'],
  storageOS: ['1.22', '1.25'],
  glusterfs: ['1.25', '1.26'],
  rbd: ['1.28', '1.31'],
} as const;

const MOUNT_OPTIONS = 'volume.beta.kubernetes.io/mount-options';

const MOUNTABLE_SOURCES = [
  'awsElasticBlockStore',
  'azureDisk',
  'azureFile',
  'cephfs',
  'cinder',
  'gcePersistentDisk',
  'glusterfs',
  'iscsi',
  'nfs',
  'photonPersistentDisk',
  'quobyte',
  'rbd',
  'vsphereVolume',
];

const mountOptionsAnnotation = object(({ metadata, spec }) => {
  if (valueAt(metadata, 'annotations', MOUNT_OPTIONS) === undefined) return [];
  if (MOUNTABLE_SOURCES.some((source) => valueAt(spec, source) !== undefined)) return [];
  const detail = 'may not specify mount options for this volume type';
  return [forbiddenField(`metadata.annotations.${MOUNT_OPTIONS}`, detail)];
});

const volumeErrors = always(fields({ spec: volumeSpec }), iscsiInterface, mountOptionsAnnotation);

function volumeWarnings(volume: KubernetesObject): readonly string[] {
  const spec = objectAt(volume, 'spec');
  const warnings = [...classAnnotationWarnings(volume)];
  if (volume.metadata.annotations?.[MOUNT_OPTIONS] !== undefined) {
    const notice = 'deprecated since v1.31; use "mountOptions" attribute instead';
    warnings.push(`metadata.annotations[${MOUNT_OPTIONS}]: ${notice}`);
  }
  if (spec['persistentVolumeReclaimPolicy'] === 'Recycle') {
    warnings.push(
      'spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated. ' +
        'Instead, the recommended approach is to use dynamic provisioning.',
    );
  }
  for (const [source, [deprecated, disabled]] of Object.entries(REMOVED_SOURCES)) {
    if (spec[source === 'storageOS' ? 'storageos' : source] === undefined) continue;
    warnings.push(`spec.${source}: deprecated in v${deprecated}, non-functional in v${disabled}+`);
  }
  const labels = 'spec.nodeAffinity.required.nodeSelectorTerms.matchExpressions.key';
  return [...warnings, ...warningsAt(volume, labels, nodeLabelWarnings)];
}

/** A new phase is stamped with the time, unless the client sends a time of its own. */
const stampPhase: Strategy['prepareForStatusUpdate'] = (volume, old, { now }) => {
  const status = objectAt(volume, 'status');
  const before = objectAt(old, 'status');
  const time = status['lastPhaseTransitionTime'] ?? before['lastPhaseTransitionTime'];
  const isStale = status['phase'] !== before['phase'] && time === before['lastPhaseTransitionTime'];
  return {
    ...old,
    metadata: volume.metadata,
    status: { ...status, lastPhaseTransitionTime: isStale ? now : time },
  };
};

const volumePrinter = printer(
  [
    column('Capacity'),
    column('Access Modes'),
    column('Reclaim Policy'),
    column('Status'),
    column('Claim'),
    column('StorageClass'),
    column('VolumeAttributesClass'),
    column('Reason'),
  ],
  (object) => {
    const claim = objectAt(object, 'spec', 'claimRef');
    const hasClaim = textAt(claim, 'name') !== '';
    return [
      scalarText(valueAt(object, 'spec', 'capacity', 'storage')),
      accessModesText(listAt(object, 'spec', 'accessModes')),
      textAt(object, 'spec', 'persistentVolumeReclaimPolicy'),
      phaseText(object),
      hasClaim ? `${textAt(claim, 'namespace')}/${textAt(claim, 'name')}` : '',
      storageClassText(object),
      textAt(object, 'spec', 'volumeAttributesClassName') || unset,
      textAt(object, 'status', 'reason'),
    ];
  },
  volumeModeColumns,
  volumeModeCells,
);

/** Describes PersistentVolumes. */
export const persistentVolumeKind: GatedKind = (gates) => ({
  group: '',
  kind: 'PersistentVolume',
  shortNames: ['pv'],
  returnsDeletedObject: true,
  defaults: fill.all(
    fill.inside(
      'spec',
      fill.emptyText({ persistentVolumeReclaimPolicy: 'Retain' }),
      fill.absent({ volumeMode: 'Filesystem' }),
      fill.inside('capacity', fill.roundedAmounts),
      volumeSource,
    ),
    fill.inside('status', fill.emptyText({ phase: 'Pending' })),
  ),
  initialStatus: (_, { now }) => ({ phase: 'Pending', lastPhaseTransitionTime: now }),
  gatedFields: [attributesClassName],
  validate: (volume) =>
    withOlderCauses(gates, [emptyDriverName, uncheckedNodeValues], volumeErrors(volume)),
  validateUpdate: allChanges(
    sourceChange,
    onChange('spec.volumeMode', immutableValue, 'volumeMode'),
    affinityChange,
    onChange('spec.volumeAttributesClassName', (name, at) =>
      name === undefined
        ? [forbiddenField(at, 'update from non-nil value to nil is forbidden')]
        : [],
    ),
  ),
  warnings: volumeWarnings,
  prepareForStatusUpdate: stampPhase,
  printer: volumePrinter,
});
