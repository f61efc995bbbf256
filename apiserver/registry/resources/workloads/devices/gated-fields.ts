/** The fields of resource.k8s.io that are behind feature gates. */
import type { FieldName } from '../../../../machinery/field-names';
import { objectAt, objectsAt } from '../../../../machinery/fields';
import { all, each, inside, without, type Fill } from '../../defaults/fill';
import { dropping, gated, type GatedFields } from '../../gated-fields';

function inValues(name: FieldName, drop: Fill): Fill {
  return (owner) =>
    inside(name, ...Object.keys(objectAt(owner, name)).map((key) => inside(key, drop)))(owner);
}

const inDevices = (...drops: readonly Fill[]): Fill => inside('spec', each('devices', ...drops));
const conditions = without('bindingConditions', 'bindingFailureConditions');

/** The fields that ResourceSlices got from 1.36 on. Dropping them begins no generation. */
export const laterSliceFields = [
  gated(
    'DRAListTypeAttributes',
    inDevices(inValues('attributes', without('bools', 'ints', 'strings', 'versions'))),
  ),
  gated(
    'DRANodeAllocatableResources',
    inDevices(without('nodeAllocatableResourceMappings', 'nodeAllocatableResources')),
  ),
  gated(
    'DRADeviceCompatibilityGroups',
    inDevices(each('consumesCounters', without('compatibilityGroups'))),
  ),
  gated('DRAOptionalNodeOperations', inside('spec', without('skipNodeOperations'))),
  gated(
    'DRASharedConsumableCapacity',
    all(
      inside('spec', each('sharedCounters', inValues('counters', without('consumptionPolicy')))),
      inDevices(each('consumesCounters', inValues('counters', without('valueFrom')))),
    ),
  ),
  gated('DRAPartitionableDevicesType', inside('spec', without('partitionTypeAttribute'))),
];

/** Drops the gated fields of a ResourceSlice, apart from {@link laterSliceFields}. */
export const dropGatedSliceFields = dropping([
  gated(
    'DRAConsumableCapacity',
    inDevices(without('allowMultipleAllocations'), inValues('capacity', without('requestPolicy'))),
  ),
  gated('DRADeviceBindingConditions', inDevices(conditions, without('bindsToNode'))),
  gated('DRADeviceTaints', inDevices(without('taints'))),
  gated(
    'DRAPartitionableDevices',
    all(
      inside('spec', without('sharedCounters', 'perDeviceNodeSelection')),
      inDevices(without('consumesCounters', 'nodeName', 'nodeSelector', 'allNodes')),
    ),
  ),
]);

export const dropGatedClassFields = dropping([
  gated('DRAExtendedResource', inside('spec', without('extendedResourceName'))),
  gated('DRAExtendedResourceCapacity', inside('spec', without('extendedResourceRequest'))),
]);

const inRequests = (drop: Fill): Fill =>
  inside(
    'spec',
    inside('devices', each('requests', inside('exactly', drop), each('firstAvailable', drop))),
  );
const claimedCapacity = inRequests(without('capacity'));
const inResults = (drop: Fill): Fill => inside('devices', each('results', drop));

const distinct = inside(
  'spec',
  inside('devices', each('constraints', without('distinctAttribute'))),
);

const claimSpecGates: readonly GatedFields[] = [
  { ...gated('DRAConsumableCapacity', distinct), since: 'DRARevisedClaimDrops' },
  gated('DRADerivedAttributes', inRequests(without('derivedAttributes'))),
  {
    ...gated('DRADeviceTaints', inRequests(without('tolerations'))),
    since: 'DRARevisedClaimDrops',
  },
];

/** Drops the gated fields of a ResourceClaim and its status. */
export const dropGatedClaimFields = dropping([
  ...claimSpecGates,
  {
    gate: 'DRAConsumableCapacity',
    isUsedBy: ({ spec }) =>
      objectsAt(spec, 'devices', 'constraints').some((one) => 'distinctAttribute' in one),
    drop: all(
      claimedCapacity,
      inside(
        'status',
        inside('allocation', inResults(without('shareID', 'consumedCapacity'))),
        each('devices', without('shareID')),
      ),
    ),
  },
  gated(
    'DRADeviceBindingConditions',
    inside('status', inside('allocation', inResults(conditions))),
  ),
  {
    gate: 'DRADeviceBindingConditions',
    before: 'DRARevisedClaimDrops',
    drop: inside('status', inside('allocation', without('allocationTimestamp'))),
  },
  gated(
    'DRAOptionalNodeOperations',
    inside('status', inside('allocation', inResults(without('skipNodeOperations')))),
  ),
  gated(
    'DRASharedConsumableCapacity',
    inside('status', inside('allocation', inResults(without('consumedCounters')))),
  ),
]);

export const dropGatedClaimTemplateFields = dropping([
  gated('DRAConsumableCapacity', inside('spec', claimedCapacity)),
  ...claimSpecGates.map((feature) => ({ ...feature, drop: inside('spec', feature.drop) })),
]);
