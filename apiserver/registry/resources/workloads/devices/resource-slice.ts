/** ResourceSlices (k8s: resource/validation, registry/resource/resourceslice). */
import type { FeatureGates } from '../../../../features';
import { invalidField, requiredField } from '../../../../machinery/field-error';
import { pathField } from '../../../../machinery/field-selector';
import { listAt, objectAt, objectsAt, textAt } from '../../../../machinery/fields';
import { isJsonArray, sameJson } from '../../../../machinery/json';
import { withMetadata } from '../../../object-meta';
import type { GatedKind } from '../../builtin-kind';
import { column, printer } from '../../printers/columns';
import { immutable } from '../../validation/change';
import {
  all,
  fields,
  isUnset,
  number,
  object,
  textThat,
  untilError,
  when,
  type Check,
} from '../../validation/check';
import { dnsSubdomain } from '../../validation/formats';
import { greaterThanZero, nodeSelector } from '../../validation/scheduling';
import { driverName } from '../../validation/volumes';
import { sharedCounters } from './counters';
import { taintsAddedAt } from './defaults';
import { attributeValues, publishedDevice } from './device';
import { boundedSet, keyedBy, poolName, skippedOperations } from './device-fields';
import { dropGatedSliceFields, laterSliceFields } from './gated-fields';
import { deviceErrors } from './older-causes';

const nodeFields = ['nodeName', 'nodeSelector', 'allNodes'];

const trueIfSet: Check = (value, at) =>
  value === false ? [invalidField(at, value, 'must be either unset or set to true')] : [];

const oneTerm: Check = (terms, at) =>
  listAt(terms).length === 1
    ? []
    : [invalidField(at, terms, 'must have exactly one node selector term')];

function nodeSelection(emptyNameDetail: string): Check {
  return fields({
    nodeName: untilError(
      textThat((name) => name !== '', emptyNameDetail),
      dnsSubdomain,
    ),
    nodeSelector: all(nodeSelector, fields({ nodeSelectorTerms: oneTerm })),
    allNodes: trueIfSet,
    perDeviceNodeSelection: trueIfSet,
  });
}

function exactlyOne(names: readonly string[], detail: string, ifSeveral = ''): Check {
  return object((owner, at) => {
    const given = names.filter((name) => !isUnset(owner[name]) && owner[name] !== false);
    if (given.length === 0) return [requiredField(at, detail)];
    const shown = `{${given.map((name) => `\`${name}\``).join(', ')}}`;
    return given.length === 1 ? [] : [invalidField(at, shown, detail + ifSeveral)];
  });
}

const perDevice = '`perDeviceNodeSelection` is set to true in the ResourceSlice spec';

const deviceWithNodes = all(
  nodeSelection('must not be empty'),
  exactlyOne(
    nodeFields,
    'exactly one of `nodeName`, `nodeSelector`, or `allNodes` is required when ' + perDevice,
  ),
);

const deviceWithoutNodes = object((device, at) => {
  if (nodeFields.every((name) => device[name] === undefined)) return [];
  const detail = '`nodeName`, `nodeSelector` and `allNodes` can only be set if ' + perDevice;
  return [invalidField(at, null, detail)];
});

const deviceList = (gates: FeatureGates): Check =>
  object(({ devices, perDeviceNodeSelection }, at) => {
    const areLarge =
      gates.isEnabled('DRASeparateCounterSlices') &&
      objectsAt(devices).some(
        (each) =>
          !isUnset(each['taints']) ||
          !isUnset(each['consumesCounters']) ||
          attributeValues(each).some(isJsonArray),
      );
    const device = all(
      publishedDevice(gates),
      perDeviceNodeSelection === true ? deviceWithNodes : deviceWithoutNodes,
    );
    return boundedSet(areLarge ? 64 : 128, device, keyedBy('name'))(devices, `${at}.devices`);
  });

const sliceSpec = (gates: FeatureGates): Check =>
  all(
    fields({
      driver: driverName,
      pool: fields({
        name: poolName,
        resourceSliceCount: greaterThanZero,
        generation: number((found) => found >= 0, 'must be greater than or equal to zero'),
      }),
    }),
    nodeSelection('must be either unset or set to a non-empty string'),
    exactlyOne(
      [...nodeFields, 'perDeviceNodeSelection'],
      'exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required',
      ', but multiple fields are set',
    ),
    when(
      ({ sharedCounters, devices }) =>
        gates.isEnabled('DRASeparateCounterSlices') &&
        !isUnset(sharedCounters) &&
        !isUnset(devices),
      (_, at) => [invalidField(at, '', 'only one of `sharedCounters` or `devices` is allowed')],
    ),
    deviceList(gates),
    sharedCounters(gates),
    fields({ skipNodeOperations: skippedOperations }),
  );

/** Describes ResourceSlices. */
export const resourceSliceKind: GatedKind = (gates) => ({
  group: 'resource.k8s.io',
  kind: 'ResourceSlice',
  returnsDeletedObject: true,
  generationFields: ['spec', 'metadata.generation'],
  gatedFields: laterSliceFields,
  prepare(sent, old, { now }) {
    const kept = dropGatedSliceFields(sent, old, { gates });
    // Kubernetes compares the specs first, so a dropped field begins a new generation too.
    const generation = (old?.metadata.generation ?? 0) + 1;
    const slice = kept === sent ? kept : withMetadata(kept, { generation });
    // Earlier releases stored taints without a time; dating them alone is no new generation.
    if (sameJson(slice['spec'], old?.['spec'])) return slice;
    return { ...slice, spec: taintsAddedAt(now)(objectAt(slice, 'spec')) };
  },
  lateDefaults: (slice, now) => ({ ...slice, spec: taintsAddedAt(now)(objectAt(slice, 'spec')) }),
  validate: ({ spec }) => deviceErrors(gates, sliceSpec(gates)(spec, 'spec')),
  validateUpdate: immutable('spec.pool.name', 'spec.driver', 'spec.nodeName'),
  warnings({ spec }) {
    const driver = textAt(spec, 'driver');
    if (driver === driver.toLowerCase() || !gates.isEnabled('DRADriverCaseWarning')) return [];
    return [
      `spec.driver: driver names should be lowercase; "${driver}" contains uppercase characters`,
    ];
  },
  selectableFields: [
    pathField('spec.nodeName'),
    pathField('spec.driver'),
    ...(gates.isEnabled('DRAPoolSelector') ? [pathField('spec.pool.name')] : []),
  ],
  unknownFieldText: (field) =>
    `field label not supported for resource.k8s.io/v1, Kind=ResourceSlice: ${field}`,
  printer: printer([column('Node'), column('Driver'), column('Pool')], (object) => [
    textAt(object, 'spec', 'nodeName'),
    textAt(object, 'spec', 'driver'),
    textAt(object, 'spec', 'pool', 'name'),
  ]),
});
