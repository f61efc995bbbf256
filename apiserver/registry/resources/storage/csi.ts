/** What CSI drivers register: CSIDriver, CSINode, CSIStorageCapacity (k8s: storage/validation). */
import { duplicateField } from '../../../machinery/field-error';
import { listAt, objectAt, objectsAt, textsAt, valueAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import type { JsonObject } from '../../../machinery/object';
import type { Strategy } from '../../strategy';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
import {
  allChanges,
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
import { notNegative } from '../validation/quantities';
import { driverName } from '../validation/volumes';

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

/** A CSIDriver has no generation until its spec first changes. */
export const csiDriverRules: KindRules = {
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
  // The VolumeLimitScaling gate is off.
  prepare: (driver, old) =>
    valueAt(old, 'spec', 'preventPodSchedulingIfMissing') === undefined
      ? fill.inside('spec', fill.without('preventPodSchedulingIfMissing'))(driver)
      : driver,
  check: fields({ spec: driverSpec }),
  change: allChanges(
    onChange('spec.attachRequired', immutableValue, 'spec.attachedRequired'),
    immutable('spec.volumeLifecycleModes'),
  ),
  warnings: tokenWarnings,
  overrides: { changesGeneration: (driver, old) => !sameJson(driver['spec'], old['spec']) },
};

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

/** Drivers may be added and removed, but only `allocatable` of an existing one may change. */
const driversChange: ChangeCheck = (node, old) => {
  const driversOf = (found: JsonObject): readonly JsonObject[] =>
    objectsAt(found, 'spec', 'drivers').map((driver) => ({
      ...driver,
      allocatable: null,
      topologyKeys: listAt(driver, 'topologyKeys'),
    }));
  const before = new Map(driversOf(old).map((driver) => [driver['name'], driver]));
  return driversOf(node)
    .filter((driver) => !sameJson(driver, before.get(driver['name']) ?? driver))
    .flatMap((driver) => immutableValue(driver, 'spec.drivers'));
};

/** Validates a CSINode's drivers and changes to them. */
export const csiNodeRules: KindRules = {
  check: fields({ spec: fields({ drivers: all(each(nodeDriver), uniqueBy('name')) }) }),
  change: driversChange,
};

/** Validates a CSIStorageCapacity's topology, storage class and capacity. */
export const storageCapacityRules: KindRules = {
  check: fields({
    nodeTopology: labelSelectorErrors,
    storageClassName: orEmpty(dnsSubdomain),
    capacity: notNegative,
  }),
  change: immutable('nodeTopology', 'storageClassName'),
  warnings: ({ nodeTopology }) => [
    ...nodeTermWarnings(nodeTopology, 'nodeTopology'),
    ...Object.keys(objectAt(nodeTopology, 'matchLabels')).flatMap((label) =>
      labelNotice(label, `nodeTopology.matchLabels.${label}`),
    ),
  ],
};
