/** Nodes (k8s: core/validation, registry/core/node). */
import type { FeatureGates } from '../../../features';
import { duplicateField, invalidField, requiredField } from '../../../machinery/field-error';
import { pathField } from '../../../machinery/field-selector';
import {
  conditionOf,
  isTrueAt,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
  withoutFields,
} from '../../../machinery/fields';
import { parseJsonText } from '../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import type { TablePrinter } from '../../../machinery/table';
import type { GatedKind } from '../builtin-kind';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import { dropping, gated } from '../gated-fields';
import {
  ageColumn,
  ageOf,
  column,
  joined,
  nameColumn,
  none,
  unknown,
  wide,
} from '../printers/columns';
import { withLegacyAddresses } from '../validation/addresses';
import {
  allChanges,
  always,
  forbiddenValue,
  onChange,
  validations,
  type ChangeCheck,
} from '../validation/change';
import {
  all,
  each,
  fields,
  isUnset,
  maxItems,
  misplaced,
  object,
  text,
  untilError,
  type Check,
} from '../validation/check';
import { cidr, cidrWarningsFor, parseCidr } from '../validation/cidrs';
import { qualifiedName } from '../validation/formats';
import { uniqueItems, warningsAt } from '../validation/lists';
import { amountErrors } from '../validation/quantities';
import { greaterThanZero, taints } from '../validation/scheduling';

/** `podCIDR` is the first of `podCIDRs`, and wins where they disagree. */
const syncPodCidrs: Fill = (spec) => {
  const single = textAt(spec, 'podCIDR');
  const [first = ''] = textsAt(spec, 'podCIDRs');
  if (single === first) return spec;
  return single === '' ? { ...spec, podCIDR: first } : { ...spec, podCIDRs: [single] };
};

const dualStack: Check = (value, at) => {
  const cidrs = textsAt(value);
  if (cidrs.length < 2) return [];
  const error = invalidField(at, value, 'may specify no more than one CIDR for each IP family');
  const malformed = cidrs.find((range) => parseCidr(range) === undefined);
  if (malformed === undefined) {
    return new Set(cidrs.map((range) => parseCidr(range)?.family)).size === cidrs.length
      ? []
      : [error];
  }
  const message =
    'Internal error: invalid PodCIDRs. failed to check with dual stack with error:' +
    `invalid CIDR[${cidrs.indexOf(malformed)}]: <nil> (invalid CIDR address: ${malformed})`;
  return [{ reason: 'InternalError', field: at, message }, error];
};

const amounts = object((list, at) =>
  Object.entries(list).flatMap(([name, amount = '0']) =>
    amountErrors(name, amount, `${at}.${name}`),
  ),
);

const featureName = text((name) => {
  const subject = `invalid feature name "${name}"`;
  if (name.length > 253) return [`${subject}: must be no more than 253 characters`];
  if (/^[A-Z][a-zA-Z\d]*(\/[a-zA-Z][a-zA-Z\d]*)*$/.test(name)) return [];
  return [
    `${subject}: must start with an UpperCamelCase segment, with subsequent segments separated ` +
      "by '/' (e.g., MyFeature or MyFeature/mySubFeature), and contain only alphanumeric " +
      'characters and slashes',
  ];
});

const ascending: Check = (value, at) =>
  textsAt(value).flatMap((name, i, names) => {
    const previous = names[i - 1];
    if (previous === undefined || previous < name) return [];
    if (previous === name) return [duplicateField(`${at}[${i}]`, name)];
    return [invalidField(`${at}[${i}]`, name, 'list must be sorted alphabetically')];
  });

const nodeStatus = fields({
  status: fields({
    capacity: amounts,
    allocatable: amounts,
    declaredFeatures: all(each(featureName), ascending),
  }),
});

const swap = object((node) =>
  greaterThanZero(
    valueAt(node, 'status', 'nodeInfo', 'swap', 'capacity'),
    'metadata.nodeSwapStatus.capacity',
  ),
);

/** An annotation of JSON, which predates the fields that replaced it. */
function jsonAnnotation(key: string, malformedAt: string, check: Check): Check {
  return object((node) => {
    const source = textAt(node, 'metadata', 'annotations', key);
    if (source === '') return [];
    const parsed = parseJsonText(source);
    if (parsed.kind === 'invalid') return [invalidField(malformedAt, key, parsed.message)];
    return check(parsed.value, `metadata.annotations.${key}`);
  });
}

const avoidedPod = object((entry, at) => {
  const owner = valueAt(entry, 'podSignature', 'podController');
  if (owner === undefined) return [requiredField(`${at}.PodSignature`, '')];
  const path = `${at}.PodSignature.PodController.Controller`;
  return isTrueAt(owner, 'controller')
    ? []
    : [invalidField(path, false, 'must point to a controller')];
});

const annotations = all(
  jsonAnnotation('scheduler.alpha.kubernetes.io/taints', 'metadata.annotations', taints),
  jsonAnnotation(
    'scheduler.alpha.kubernetes.io/preferAvoidPods',
    'metadata.annotations.AvoidPods',
    misplaced('preferAvoidPods', each(avoidedPod)),
  ),
);

function setOnce(field: 'podCIDRs' | 'providerID', shown: string): ChangeCheck {
  const detail = `node updates may not change ${shown} except from "" to valid`;
  const change = onChange(`spec.${field}`, forbiddenValue(detail));
  return (node, old) => (isUnset(valueAt(old, 'spec', field)) ? [] : change(node, old));
}

function podCidrChange(gates: FeatureGates): ChangeCheck {
  const change = setOnce('podCIDRs', 'podCIDR');
  return (node, old) =>
    change(node, old).map((error) =>
      gates.isEnabled('ClearedPodCidrsInvalid') && isUnset(valueAt(node, 'spec', 'podCIDRs'))
        ? invalidField(error.field, null, 'field cannot be cleared once set')
        : error,
    );
}

const allocatableByDefault = (status: JsonObject): JsonObject =>
  status['capacity'] === undefined
    ? status
    : fill.absent({ allocatable: status['capacity'] })(status);

/**
 * Dynamic kubelet configuration no longer exists, so its fields are dropped. An `allocatable` that
 * was sent empty gets its default only here, and so has no field manager.
 */
function statusOf(node: JsonObject): JsonObject {
  const status = withoutFields(objectAt(node, 'status'), 'config');
  const isEmpty = Object.keys(objectAt(status, 'allocatable')).length === 0;
  return isEmpty ? allocatableByDefault(withoutFields(status, 'allocatable')) : status;
}

const nodePrinter = (showsArchitecture: boolean): TablePrinter => ({
  columns: [
    nameColumn,
    column('Status'),
    column('Roles'),
    ageColumn,
    column('Version'),
    ...['Internal-IP', 'External-IP', 'OS-Image', 'Kernel-Version', 'Container-Runtime'].map(wide),
  ],
  cells: (node, nowMs) => {
    const info = objectAt(node, 'status', 'nodeInfo');
    const kernel = textAt(info, 'kernelVersion') || unknown;
    const architecture = showsArchitecture ? textAt(info, 'architecture') : '';
    return [
      node.metadata.name ?? '',
      statusText(node),
      joined(nodeRoles(node)),
      ageOf(node, nowMs),
      textAt(info, 'kubeletVersion'),
      nodeAddress(node, 'InternalIP'),
      nodeAddress(node, 'ExternalIP'),
      textAt(info, 'osImage') || unknown,
      architecture === '' ? kernel : `${kernel} (${architecture})`,
      textAt(info, 'containerRuntimeVersion') || unknown,
    ];
  },
});

function statusText(node: KubernetesObject): string {
  const ready = textAt(conditionOf(node, 'Ready'), 'status');
  const parts = [ready === '' ? 'Unknown' : ready === 'True' ? 'Ready' : 'NotReady'];
  if (isTrueAt(node, 'spec', 'unschedulable')) parts.push('SchedulingDisabled');
  return parts.join(',');
}

const rolePrefix = 'node-role.kubernetes.io/';

function nodeRoles(node: KubernetesObject): readonly string[] {
  const roles = Object.entries(node.metadata.labels ?? {}).map(([label, value]) => {
    if (label.startsWith(rolePrefix)) return label.slice(rolePrefix.length);
    return label === 'kubernetes.io/role' ? value : '';
  });
  return [...new Set(roles.filter(Boolean))].sort();
}

function nodeAddress(node: KubernetesObject, type: string): string {
  const found = listAt(node, 'status', 'addresses').find((each) => textAt(each, 'type') === type);
  return textAt(found, 'address') || none;
}

const podPreemptionPolicy = fields({
  disableResizePreemption: untilError(maxItems(20), all(uniqueItems, each(qualifiedName))),
});

const nodeErrors = always(
  annotations,
  // k8s reports taints under metadata.
  object((node) => taints(valueAt(node, 'spec', 'taints'), 'metadata.taints')),
  nodeStatus,
  swap,
  fields({ spec: fields({ podCIDRs: all(each(cidr), dualStack), podPreemptionPolicy }) }),
);

const distinctCidrs = always(fields({ spec: fields({ podCIDRs: uniqueItems }) }));

const dropConfigSource = fill.ofObject(fill.inside('spec', fill.without('configSource')));
const dropFeatures = dropping([
  gated('NodeDeclaredFeatures', fill.inside('status', fill.without('declaredFeatures'))),
  gated('SupplementalGroupsPolicy', fill.inside('status', fill.without('features'))),
]);

/** A kubelet registers its Node with a status, so that is kept on create. */
export const nodeKind: GatedKind = (gates) => ({
  group: '',
  kind: 'Node',
  shortNames: ['no'],
  keySegment: 'minions',
  defaults: fill.all(
    fill.inside('spec', syncPodCidrs),
    fill.inside(
      'status',
      fill.inside('capacity', fill.roundedAmounts),
      fill.inside('allocatable', fill.roundedAmounts),
      allocatableByDefault,
    ),
  ),
  gatedFields: [
    gated(
      'InPlacePodVerticalScalingSchedulerPreemption',
      fill.inside('spec', fill.without('podPreemptionPolicy')),
    ),
    gated(
      'CgroupNamespacesSupport',
      fill.inside(
        'status',
        fill.each('runtimeHandlers', fill.inside('features', fill.without('cgroupNamespaces'))),
      ),
    ),
  ],
  prepare: (node, old, context) => dropFeatures(dropConfigSource(node), old, context),
  initialStatus: statusOf,
  validate: withLegacyAddresses(
    gates,
    gates.isEnabled('CorrectedNodeCauses') ? nodeErrors : validations(nodeErrors, distinctCidrs),
  ),
  validateUpdate: allChanges(
    podCidrChange(gates),
    setOnce('providerID', 'providerID'),
    onChange('spec.externalID', forbiddenValue('may not be updated')),
  ),
  validateStatusUpdate: always(
    annotations,
    nodeStatus,
    fields({ status: fields({ addresses: uniqueItems }) }),
  ),
  warnings: (node) => [
    ...warningsAt(node, 'spec.externalID', (_, at) => [
      `${at}: this field is deprecated, and is unused by Kubernetes`,
    ]),
    ...warningsAt(node, 'spec.podCIDRs', cidrWarningsFor(gates)),
  ],
  prepareForStatusUpdate: (node, old) => ({
    ...old,
    metadata: node.metadata,
    status: statusOf(node),
  }),
  selectableFields: [pathField('spec.unschedulable', { absent: 'false' })],
  printer: nodePrinter(gates.isEnabled('ArchitectureAndDefaultColumns')),
});
