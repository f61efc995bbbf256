/**
 * The fields that an updated Service keeps and drops. Clients send Services back without their
 * allocated addresses and ports, and change the type without clearing the old type's fields; both
 * must keep working. k8s: patchAllocatedValues in pkg/registry/core/service/storage,
 * dropTypeDependentFields in pkg/registry/core/service/strategy.go.
 */
import type { FieldName } from '../../../../machinery/field-names';
import { sameJson } from '../../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../../machinery/object';
import { listAt, numberAt, objectAt, textAt, withoutFields } from '../../fields';

type Condition = (spec: JsonObject) => boolean;

const hasAddress: Condition = (spec) => spec['type'] !== 'ExternalName';
const isBalanced: Condition = (spec) => spec['type'] === 'LoadBalancer';
const hasNodePorts: Condition = (spec) => isBalanced(spec) || spec['type'] === 'NodePort';
const isChecked: Condition = (spec) =>
  isBalanced(spec) && spec['externalTrafficPolicy'] === 'Local';
const isExternal: Condition = (spec) =>
  hasNodePorts(spec) || (spec['type'] === 'ClusterIP' && listAt(spec, 'externalIPs').length > 0);

/** The Services to which each field applies. Others drop it, unless the client has just set it. */
const uses: readonly (readonly [field: FieldName, condition: Condition])[] = [
  ['ipFamilies', hasAddress],
  ['ipFamilyPolicy', hasAddress],
  ['healthCheckNodePort', isChecked],
  ['allocateLoadBalancerNodePorts', isBalanced],
  ['loadBalancerClass', isBalanced],
  ['externalTrafficPolicy', isExternal],
];

/** The Service to validate, combined from the request and the stored object. */
export function updatedService(service: KubernetesObject, old: KubernetesObject): KubernetesObject {
  const before = objectAt(old, 'spec');
  const spec = withoutUseless(withGiven(objectAt(service, 'spec'), before), before);
  const changed = { ...service, spec };
  if (isBalanced(spec) || old['status'] === undefined) return changed;
  return { ...changed, status: { ...objectAt(old, 'status'), loadBalancer: {} } };
}

function withGiven(spec: JsonObject, before: JsonObject): JsonObject {
  const both = (condition: Condition): boolean => condition(spec) && condition(before);
  let kept = spec;
  if (both(hasAddress)) kept = withAddress(kept, before);
  if (both(hasNodePorts)) kept = { ...kept, ports: withNodePorts(kept, before) };
  if (both(isChecked) && (numberAt(kept, 'healthCheckNodePort') ?? 0) === 0) {
    kept = withField(kept, before, 'healthCheckNodePort');
  }
  return kept;
}

function withAddress(spec: JsonObject, before: JsonObject): JsonObject {
  const kept = textAt(spec, 'clusterIP') === '' ? withField(spec, before, 'clusterIP') : spec;
  const isSame = kept['clusterIP'] === before['clusterIP'];
  const list = listAt(kept, 'clusterIPs');
  const isListUntouched = list.length === 0 || sameJson(list, before['clusterIPs']);
  // A client that changes only `clusterIP` is unaware of `clusterIPs`.
  const implied = isSame ? before['clusterIPs'] : [textAt(kept, 'clusterIP')];
  const withAll: JsonObject = isListUntouched ? { ...kept, clusterIPs: implied } : kept;
  return withAll['ipFamilyPolicy'] === undefined
    ? withField(withAll, before, 'ipFamilyPolicy')
    : withAll;
}

/** A port without a node port inherits that of the old port of its name, unless that is in use. */
function withNodePorts(spec: JsonObject, before: JsonObject): readonly JsonObject[] {
  const ports = listAt(spec, 'ports') as readonly JsonObject[];
  const taken = new Set(ports.map((port) => numberAt(port, 'nodePort') ?? 0));
  const known = Map.groupBy(listAt(before, 'ports'), (port) => textAt(port, 'name'));
  return ports.map((port) => {
    if ((numberAt(port, 'nodePort') ?? 0) !== 0) return port;
    const same = known.get(textAt(port, 'name'))?.[0];
    const number = numberAt(same, 'nodePort') ?? 0;
    if (taken.has(number)) return port;
    return { ...port, nodePort: number };
  });
}

function withoutUseless(spec: JsonObject, before: JsonObject): JsonObject {
  const lost = (condition: Condition): boolean => condition(before) && !condition(spec);
  const isSame = (field: FieldName): boolean =>
    sameJson(spec[field] ?? null, before[field] ?? null);
  const fields = uses
    .filter(([field, condition]) => lost(condition) && isSame(field))
    .map(([field]) => field);
  if (lost(hasAddress) && isSame('clusterIP') && isSame('clusterIPs')) {
    fields.push('clusterIP', 'clusterIPs');
  }
  const kept = withoutFields(spec, ...fields);
  if (!lost(hasNodePorts)) return kept;
  const known = new Set(listAt(before, 'ports').map((port) => numberAt(port, 'nodePort')));
  const ports = listAt(spec, 'ports') as readonly JsonObject[];
  const isUnchanged = ports.every(
    ({ nodePort }) => nodePort === undefined || known.has(nodePort as number),
  );
  return isUnchanged
    ? { ...kept, ports: ports.map((port) => withoutFields(port, 'nodePort')) }
    : kept;
}

function withField(spec: JsonObject, before: JsonObject, field: FieldName): JsonObject {
  const value = before[field];
  return value === undefined ? spec : { ...spec, [field]: value };
}
