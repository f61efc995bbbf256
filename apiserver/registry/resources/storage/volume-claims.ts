/** PersistentVolumeClaims (k8s: core/validation, api/persistentvolumeclaim). */
import type { FeatureGates } from '../../../features';
import { forbiddenField, invalidField, unsupportedField } from '../../../machinery/field-error';
import { listAt, objectAt, textAt, valueAt, withoutFields } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../machinery/object';
import type { GatedKind } from '../builtin-kind';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import { gated } from '../gated-fields';
import { column, printer, scalarText, unset } from '../printers/columns';
import {
  accessModesText,
  phaseText,
  storageClassText,
  volumeModeCells,
  volumeModeColumns,
} from '../printers/volumes';
import { allChanges, immutableValue, onChange, type ChangeCheck } from '../validation/change';
import {
  eachEntry,
  fields,
  isUnset,
  object,
  oneOf,
  untilError,
  type Check,
  type FieldErrors,
} from '../validation/check';
import { claimSpec, claimSpecWarnings } from '../validation/claims';
import { qualifiedName } from '../validation/formats';
import { withOlderCauses, type OlderCause } from '../validation/older-causes';
import { amountOf, isNative } from '../validation/quantities';

const CLASS_ANNOTATION = 'volume.beta.kubernetes.io/storage-class';

/** Warns of the annotation that `storageClassName` replaced. */
export function classAnnotationWarnings({ metadata }: KubernetesObject): readonly string[] {
  if (metadata.annotations?.[CLASS_ANNOTATION] === undefined) return [];
  const notice = 'deprecated since v1.8; use "storageClassName" attribute instead';
  return [`metadata.annotations[${CLASS_ANNOTATION}]: ${notice}`];
}

/** The gated field `spec.volumeAttributesClassName` of volumes and claims. */
export const attributesClassName = gated(
  'VolumeAttributesClass',
  fill.inside('spec', fill.without('volumeAttributesClassName')),
);

/** `dataSource` and `dataSourceRef` fill each other in. */
const mirrorDataSources: Fill = (spec) => {
  const source = spec['dataSource'] ?? spec['dataSourceRef'];
  if (source === undefined || textAt(source, 'namespace') !== '') return spec;
  const local = withoutFields(objectAt(source), 'namespace');
  return fill.absent({ dataSource: local, dataSourceRef: local })(spec);
};

const CLASSIC_SOURCES = ['/PersistentVolumeClaim', 'snapshot.storage.k8s.io/VolumeSnapshot'];

function isClassicSource(source: Json | undefined): boolean {
  return CLASSIC_SOURCES.includes(`${textAt(source, 'apiGroup')}/${textAt(source, 'kind')}`);
}

const dropOtherNamespace = fill.when(
  (spec) => textAt(spec, 'dataSourceRef', 'namespace') !== '',
  fill.without('dataSourceRef'),
);

/** Drops a `dataSource` that is neither a claim nor a snapshot, unless `dataSourceRef` is set. */
const dropUnsupportedKind = fill.when(
  (spec) => spec['dataSourceRef'] === undefined && !isClassicSource(spec['dataSource']),
  fill.without('dataSource'),
);

function dropUnsupportedSources(spec: JsonObject, gates: FeatureGates): JsonObject {
  const isCrossNamespace = gates.isEnabled('CrossNamespaceVolumeDataSource');
  return dropUnsupportedKind(isCrossNamespace ? spec : dropOtherNamespace(spec));
}

/** Whether the update sets the class for the first time, in agreement with the old annotation. */
function setsClass(claim: KubernetesObject, old: KubernetesObject): boolean {
  const name = valueAt(claim, 'spec', 'storageClassName');
  if (name === undefined || valueAt(old, 'spec', 'storageClassName') !== undefined) return false;
  return name === (old.metadata.annotations?.[CLASS_ANNOTATION] ?? name);
}

const annotationChange: ChangeCheck = (claim, old) => {
  const [value, before] = [claim, old].map(
    ({ metadata }) => metadata.annotations?.[CLASS_ANNOTATION],
  );
  if ((value ?? '') === (before ?? '') || (value === undefined && setsClass(claim, old))) return [];
  return immutableValue(value ?? '', `metadata.annotations.${CLASS_ANNOTATION}`);
};

const withoutResizable = fill.all(
  fill.without('volumeAttributesClassName'),
  fill.inside('resources', fill.inside('requests', fill.without('storage'))),
);

/** Rejects changes to the immutable part of a claim's spec. k8s appends a diff to the message. */
const specChange: ChangeCheck = (claim, old) => {
  const ignored: Fill[] = [];
  if (textAt(old, 'spec', 'volumeName') === '') ignored.push(fill.without('volumeName'));
  if (setsClass(claim, old)) ignored.push(fill.without('storageClassName'));
  if (textAt(old, 'status', 'phase') === 'Bound') ignored.push(withoutResizable);
  const fixedPart = fill.all(mirrorDataSources, ...ignored);
  if (sameJson(fixedPart(objectAt(claim, 'spec')), fixedPart(objectAt(old, 'spec')))) return [];
  const detail =
    'spec is immutable after creation except resources.requests and ' +
    'volumeAttributesClassName for bound claims\n';
  return [forbiddenField('spec', detail)];
};

const sizeChange: ChangeCheck = (claim, old) => {
  const path = ['spec', 'resources', 'requests', 'storage'];
  const size = amountOf(valueAt(claim, ...path));
  if (size >= amountOf(valueAt(old, ...path))) return [];
  if (size > amountOf(valueAt(old, 'status', 'capacity', 'storage'))) return [];
  return [forbiddenField(path.join('.'), 'field can not be less than status.capacity')];
};

const attributesClassKept = onChange('spec.volumeAttributesClassName', (name, at) => {
  const update = `update to ${name === undefined ? 'nil' : 'empty string'}`;
  const detail = `${update} is forbidden when status.currentVolumeAttributesClassName is not nil`;
  return isUnset(name) ? [forbiddenField(at, detail)] : [];
});

/** Validates a claim's spec, except for API groups if the stored `dataSourceRef` has one. */
function specErrors(claim: KubernetesObject, old?: KubernetesObject): FieldErrors {
  const errors = claimSpec(claim['spec'], 'spec');
  if (valueAt(old, 'spec', 'dataSourceRef', 'apiGroup') === undefined) return errors;
  return errors.filter(({ field }) => !field.endsWith('.apiGroup'));
}

const RESIZE_STATES = [
  'ControllerResizeInProgress',
  'ControllerResizeInfeasible',
  'NodeResizeInProgress',
  'NodeResizeInfeasible',
  'NodeResizePending',
];

const resourceKey = untilError(qualifiedName, (name, at) =>
  isNative(textAt(name)) ? oneOf('storage')(name, at) : [],
);

const size: Check = (value, at) =>
  amountOf(value) < 0n ? [invalidField(at, value, 'must be a valid resource quantity')] : [];

const claimStatus = fields({
  capacity: eachEntry((_, amount, at) => size(amount, at)),
  allocatedResourceStatuses: object((states, at) =>
    Object.entries(states).flatMap(([name, state]) => [
      ...resourceKey(name, at),
      ...(RESIZE_STATES.includes(textAt(state)) ? [] : [unsupportedField(at, name, RESIZE_STATES)]),
    ]),
  ),
  allocatedResources: object((amounts, at) =>
    Object.entries(amounts).flatMap(([name, amount]) => {
      const errors = resourceKey(name, at);
      return errors.length > 0 ? errors : size(amount, `${at}[${name}]`);
    }),
  ),
});

const singularStatus: OlderCause = {
  before: 'CorrectedStatusCauses',
  error: /^status\.allocatedResourceStatuses:/,
  was: (error) => [{ ...error, field: 'status.allocatedResourceStatus' }],
};

const claimPrinter = printer(
  [
    column('Status'),
    column('Volume'),
    column('Capacity'),
    column('Access Modes'),
    column('StorageClass'),
    column('VolumeAttributesClass'),
  ],
  (object) => {
    const volume = textAt(object, 'spec', 'volumeName');
    const isBound = volume !== '';
    return [
      phaseText(object),
      volume,
      isBound ? scalarText(valueAt(object, 'status', 'capacity', 'storage')) || '0' : '',
      isBound ? accessModesText(listAt(object, 'status', 'accessModes')) : '',
      storageClassText(object),
      textAt(object, 'spec', 'volumeAttributesClassName') || unset,
    ];
  },
  volumeModeColumns,
  volumeModeCells,
);

/** Describes PersistentVolumeClaims. */
export const persistentVolumeClaimKind: GatedKind = (gates) => ({
  group: '',
  kind: 'PersistentVolumeClaim',
  shortNames: ['pvc'],
  returnsDeletedObject: true,
  defaults: fill.all(
    fill.inside('spec', fill.absent({ volumeMode: 'Filesystem' }), fill.roundedResources),
    fill.inside(
      'status',
      fill.emptyText({ phase: 'Pending' }),
      fill.inside('capacity', fill.roundedAmounts),
      fill.inside('allocatedResources', fill.roundedAmounts),
    ),
  ),
  gatedFields: [
    gated('CSIVolumeHealth', fill.inside('status', fill.without('healthStatus'))),
    attributesClassName,
    ...(['currentVolumeAttributesClassName', 'modifyVolumeStatus'] as const).map((name) =>
      gated('VolumeAttributesClass', fill.inside('status', fill.without(name))),
    ),
  ],
  prepare(claim, old) {
    const spec = objectAt(claim, 'spec');
    const hadSource = ['dataSource', 'dataSourceRef'].some(
      (name) => valueAt(old, 'spec', name) !== undefined,
    );
    return {
      ...claim,
      spec: mirrorDataSources(hadSource ? spec : dropUnsupportedSources(spec, gates)),
    };
  },
  initialStatus: () => ({ phase: 'Pending' }),
  // k8s clears the status after it has set the defaults.
  isStoredWithoutDefault: () => true,
  validateUpdate: allChanges(
    annotationChange,
    specChange,
    sizeChange,
    onChange('spec.volumeMode', immutableValue, 'volumeMode'),
    (claim, old) =>
      valueAt(old, 'status', 'currentVolumeAttributesClassName') === undefined
        ? []
        : attributesClassKept(claim, old),
  ),
  validate: specErrors,
  validateStatusUpdate: ({ status }) =>
    withOlderCauses(gates, [singularStatus], claimStatus(status, 'status')),
  warnings: (claim) => [
    ...classAnnotationWarnings(claim),
    ...claimSpecWarnings(claim['spec'], 'spec'),
  ],
  printer: claimPrinter,
});
