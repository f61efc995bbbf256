/** What CSI drivers register: CSIDriver, CSINode, CSIStorageCapacity (k8s: storage/validation). */
import type { FeatureGates } from '../../../features';
import { duplicateField } from '../../../machinery/field-error';
import type { FieldName } from '../../../machinery/field-names';
import {
  isTrueAt,
  listAt,
  objectAt,
  objectsAt,
  textAt,
  textsAt,
  valueAt,
} from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import type { JsonObject } from '../../../machinery/object';
import type { Strategy } from '../../strategy';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { gated } from '../gated-fields';
import { column, none, printer, scalarText, unset } from '../printers/columns';
import {
  allChanges,
  always,
  immutable,
  immutableValue,
  onChange,
  type ChangeCheck,
} from '../validation/change';
import {
  all,
  atLeast,
  each,
  eachUnindexed,
  fields,
  invalidIfSet,
  isRepeat,
  isUnset,
  misplaced,
  number,
  oneOf,
  orEmpty,
  required,
  textThat,
  when,
  type Check,
} from '../validation/check';
import { dnsSubdomain, qualifiedName } from '../validation/formats';
import { uniqueBy } from '../validation/lists';
import { labelNotice, nodeTermWarnings } from '../validation/node-labels';
import { withOlderCauses } from '../validation/older-causes';
import { notNegative } from '../validation/quantities';
import { driverName, emptyDriverName } from '../validation/volumes';

const expirationSeconds = all(
  number((seconds) => seconds >= 600, 'may not specify a duration less than 10 minutes'),
  number((seconds) => seconds <= 2 ** 32, 'may not specify a duration larger than 2^32 seconds'),
);

const driverSpec = all(
  fields({
    fsGroupPolicy: oneOf('File', 'None', 'ReadWriteOnceWithFSType'),
    tokenRequests: all(uniqueBy('audience'), each(fields({ expirationSeconds }))),
    volumeLifecycleModes: eachUnindexed(oneOf('Persistent', 'Ephemeral')),
    nodeAllocatableUpdatePeriodSeconds: number(
      (seconds) => seconds >= 10,
      'must be greater than or equal to 10 seconds',
    ),
  }),
  when(
    ({ tokenRequests }) => isUnset(tokenRequests),
    fields({
      serviceAccountTokenInSecrets: invalidIfSet(
        'serviceAccountTokenInSecrets is set but no tokenRequests are specified',
      ),
    }),
  ),
);

const tokenWarnings: Strategy['warnings'] = (driver, old) => {
  const { tokenRequests, serviceAccountTokenInSecrets } = objectAt(driver, 'spec');
  if (isUnset(tokenRequests) || serviceAccountTokenInSecrets !== undefined) return [];
  if (sameJson(tokenRequests, valueAt(old, 'spec', 'tokenRequests'))) return [];
  return [
    'spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true ' +
      'to prevent possible logging of tokens in volume attributes',
  ];
};

const driverPrinter = printer(
  [
    column('AttachRequired', 'boolean'),
    column('PodInfoOnMount', 'boolean'),
    column('StorageCapacity', 'boolean'),
    column('TokenRequests'),
    column('RequiresRepublish', 'boolean'),
    column('Modes'),
  ],
  (object) => {
    const audiences = listAt(object, 'spec', 'tokenRequests').map((each) =>
      textAt(each, 'audience'),
    );
    const modes = listAt(object, 'spec', 'volumeLifecycleModes').map(scalarText);
    return [
      valueAt(object, 'spec', 'attachRequired') !== false,
      isTrueAt(object, 'spec', 'podInfoOnMount'),
      isTrueAt(object, 'spec', 'storageCapacity'),
      audiences.length === 0 ? unset : audiences.join(','),
      isTrueAt(object, 'spec', 'requiresRepublish'),
      modes.length === 0 ? none : modes.join(','),
    ];
  },
);

const withoutSpec = (name: FieldName): fill.Fill => fill.inside('spec', fill.without(name));

/** A CSIDriver has no generation until its spec first changes. */
export const csiDriverKind: GatedKind = (gates) => ({
  group: 'storage.k8s.io',
  kind: 'CSIDriver',
  allowUnconditionalUpdate: false,
  returnsDeletedObject: true,
  generationFields: ['spec'],
  // k8s increments the generation, but does not start it at 1.
  hasGeneration: false,
  defaults: fill.ensured(
    'spec',
    fill.absent({
      attachRequired: true,
      fsGroupPolicy: 'ReadWriteOnceWithFSType',
      podInfoOnMount: false,
      requiresRepublish: false,
      seLinuxMount: false,
      storageCapacity: false,
      volumeLifecycleModes: ['Persistent'],
    }),
  ),
  ...(gates.isEnabled('VolumeLimitScaling') && {
    addedDefaults: fill.inside('spec', fill.absent({ preventPodSchedulingIfMissing: false })),
  }),
  gatedFields: [
    gated('CSIServiceAccountTokenSecrets', withoutSpec('serviceAccountTokenInSecrets')),
    gated('MutableCSINodeAllocatableCount', withoutSpec('nodeAllocatableUpdatePeriodSeconds')),
    gated('VolumeLimitScaling', withoutSpec('preventPodSchedulingIfMissing')),
  ],
  validate: always(fields({ spec: driverSpec })),
  validateUpdate: allChanges(
    onChange(
      'spec.attachRequired',
      immutableValue,
      gates.isEnabled('CorrectedStorageCauses') ? 'spec.attachRequired' : 'spec.attachedRequired',
    ),
    immutable('spec.volumeLifecycleModes'),
  ),
  ...(gates.isEnabled('CSIServiceAccountTokenSecrets') && { warnings: tokenWarnings }),
  printer: driverPrinter,
});

const topologyKeys: Check = (value, at) => {
  const seen = new Set<string>();
  return textsAt(value).flatMap((key) => [
    ...required()(key, at),
    ...(isRepeat(seen, key) ? [duplicateField(at, key)] : []),
    ...qualifiedName(key, at),
  ]);
};

const nodeDriver = all(
  fields({
    name: driverName,
    nodeID: required(
      textThat((id) => Buffer.byteLength(id) <= 256, 'must be 256 characters or less'),
    ),
    allocatable: fields({ count: atLeast(0) }),
  }),
  misplaced('topologyKeys', topologyKeys),
);

const nodeSpec = fields({ drivers: all(each(nodeDriver), uniqueBy('name')) });

/** Drivers may be added and removed, but at most `allocatable` of an existing one may change. */
const driversChange =
  (gates: FeatureGates): ChangeCheck =>
  (node, old) => {
    const driversOf = (found: JsonObject): readonly JsonObject[] =>
      objectsAt(found, 'spec', 'drivers').map((driver) => ({
        ...driver,
        allocatable: gates.isEnabled('MutableCSINodeAllocatableCount')
          ? null
          : driver['allocatable'],
        topologyKeys: listAt(driver, 'topologyKeys'),
      }));
    const before = new Map(driversOf(old).map((driver) => [driver['name'], driver]));
    return driversOf(node)
      .filter((driver) => !sameJson(driver, before.get(driver['name']) ?? driver))
      .flatMap((driver) =>
        immutableValue(
          driver,
          gates.isEnabled('CorrectedNodeCauses') ? 'spec.drivers' : 'CSINodeDriver',
        ),
      );
  };

/** Describes CSINodes. */
export const csiNodeKind: GatedKind = (gates) => ({
  group: 'storage.k8s.io',
  kind: 'CSINode',
  allowUnconditionalUpdate: false,
  returnsDeletedObject: true,
  validate: (node) => withOlderCauses(gates, [emptyDriverName], nodeSpec(node['spec'], 'spec')),
  gatedFields: [
    gated('CSIControllerGetNodeInfo', fill.inside('spec', fill.without('driverRegistrations'))),
    gated('CSIVolumeHealth', fill.inside('status', fill.without('storageHealth'))),
  ],
  validateUpdate: driversChange(gates),
  printer: printer([column('Drivers', 'integer')], (object) => [
    listAt(object, 'spec', 'drivers').length,
  ]),
});

/** Describes CSIStorageCapacities. */
export const csiStorageCapacityKind: GatedKind = (gates) => ({
  group: 'storage.k8s.io',
  kind: 'CSIStorageCapacity',
  allowUnconditionalUpdate: false,
  validate: always(
    fields({
      nodeTopology: labelSelectorErrors,
      storageClassName: (gates.isEnabled('CorrectedStorageCauses') ? required : orEmpty)(
        dnsSubdomain,
      ),
      capacity: notNegative,
    }),
  ),
  validateUpdate: immutable('nodeTopology', 'storageClassName'),
  warnings: ({ nodeTopology }) => [
    ...nodeTermWarnings(nodeTopology, 'nodeTopology'),
    ...Object.keys(objectAt(nodeTopology, 'matchLabels')).flatMap((label) =>
      labelNotice(label, `nodeTopology.matchLabels.${label}`),
    ),
  ],
});
