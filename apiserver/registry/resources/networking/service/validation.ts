/** Services (k8s: core/validation, ValidateService). */
import type { FeatureGates } from '../../../../features';
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
  type FieldError,
} from '../../../../machinery/field-error';
import { listAt, numberAt, objectAt, textAt, valueAt } from '../../../../machinery/fields';
import { labelErrors } from '../../../../machinery/label-validation';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { invalid } from '../../../../machinery/status';
import {
  familyOf,
  ipAddress,
  reachableAddress,
  withLegacyAddresses,
} from '../../validation/addresses';
import { always, type Validation } from '../../validation/change';
import {
  all,
  alwaysOneOf,
  distinct,
  each,
  eachUnindexed,
  fields,
  invalidIfSet,
  isUnset,
  misplaced,
  number,
  object,
  oneOf,
  required,
  when,
  type Check,
  type FieldErrors,
} from '../../validation/check';
import { cidr } from '../../validation/cidrs';
import {
  dnsSubdomain,
  portNumber,
  portNumberOrName,
  qualifiedName,
} from '../../validation/formats';
import { namedPorts } from '../endpoints';
import { TOPOLOGY_HINTS, TOPOLOGY_MODE } from './warnings';

function isHeadless(spec: JsonObject): boolean {
  const addresses = listAt(spec, 'clusterIPs');
  return addresses.length === 1 && addresses[0] === 'None';
}

function typeErrors(spec: JsonObject, at: string): FieldErrors {
  const type = textAt(spec, 'type');
  if (type === 'ExternalName') {
    const detail = 'may not be set for ExternalName services';
    const name = textAt(spec, 'externalName').replace(/\.$/, '');
    return [
      ...['clusterIPs', 'ipFamilies', 'ipFamilyPolicy']
        .filter((field) => spec[field] !== undefined)
        .map((field) => forbiddenField(`${at}.${field}`, detail)),
      ...required(dnsSubdomain)(name, `${at}.externalName`),
    ];
  }
  const errors: FieldErrors[number][] = [];
  if (listAt(spec, 'ports').length === 0 && !isHeadless(spec)) {
    errors.push(requiredField(`${at}.ports`, ''));
  }
  if (isHeadless(spec) && (type === 'LoadBalancer' || type === 'NodePort')) {
    const detail = `may not be set to 'None' for ${type} services`;
    errors.push(invalidField(`${at}.clusterIPs[0]`, 'None', detail));
  }
  return errors;
}

const ports = fields({
  ports: all(namedPorts({ targetPort: portNumberOrName }), distinct('name')),
});

const affinityTimeout = number(
  (seconds) => seconds > 0 && seconds <= 86_400,
  'must be greater than 0 and less than 86400',
);

const affinity = all(
  fields({ sessionAffinity: required(oneOf('ClientIP', 'None')) }),
  when(
    ({ sessionAffinity }) => sessionAffinity === 'ClientIP',
    fields({
      sessionAffinityConfig: fields({ clientIP: fields({ timeoutSeconds: affinityTimeout }) }),
    }),
  ),
);

function primaryAddressErrors(spec: JsonObject, at: string): FieldErrors {
  const list = listAt(spec, 'clusterIPs');
  if (list[0] === spec['clusterIP']) return [];
  if (list.length === 0) return [requiredField(`${at}.clusterIPs`, '')];
  const detail = isUnset(spec['clusterIP'])
    ? 'must be empty when `clusterIP` is not specified'
    : 'first value must match `clusterIP`';
  return [invalidField(`${at}.clusterIPs`, list, detail)];
}

/** There are two cluster IPs at most, one of each family. */
function addressErrors(spec: JsonObject, at: string): FieldErrors {
  const place = `${at}.clusterIPs`;
  const list = listAt(spec, 'clusterIPs');
  const refuse = (detail: string): FieldErrors => [invalidField(place, list, detail)];
  if (list[0] === 'None') {
    return list.length > 1 ? refuse("'None' must be the first and only value") : [];
  }
  if (list.length > 2) return refuse('may only hold up to 2 values');
  const families = list.map((address) => familyOf(textAt(address)));
  if (new Set(families).size < families.length) {
    return refuse('may specify no more than one IP for each IP family');
  }
  return listAt(spec, 'ipFamilies').flatMap((family, i) => {
    const found = families[i];
    if (found === undefined || found === family || (family !== 'IPv4' && family !== 'IPv6'))
      return [];
    const detail = `expected an ${textAt(family)} value as indicated by \`ipFamilies[${i}]\``;
    return [invalidField(`${place}[${String(i)}]`, list[i], detail)];
  });
}

const families = fields({
  ipFamilies: all(each(alwaysOneOf('IPv4', 'IPv6')), distinct()),
  ipFamilyPolicy: oneOf('PreferDualStack', 'RequireDualStack', 'SingleStack'),
});

/** Each pair of protocol and number must be unique, among service ports and among node ports. */
function repeatedPortErrors(spec: JsonObject, at: string): FieldErrors {
  const list = listAt(spec, 'ports');
  const repeats = (field: string): readonly number[] => {
    const pairs = list.map((port) => {
      const found = numberAt(port, field) ?? 0;
      return found === 0 ? '' : `${textAt(port, 'protocol')}/${String(found)}`;
    });
    const first = new Map(pairs.map((pair, i) => [pair, i] as const).reverse());
    return pairs.flatMap((pair, i) => (pair !== '' && first.get(pair) !== i ? [i] : []));
  };
  // k8s prints a Go ServicePort with only these two fields set.
  const shown = (port: Json | undefined): JsonObject => ({
    Name: '',
    Protocol: textAt(port, 'protocol'),
    AppProtocol: null,
    Port: numberAt(port, 'port'),
    TargetPort: 0,
    NodePort: 0,
  });
  return [
    ...repeats('nodePort').map((i) =>
      duplicateField(`${at}.ports[${String(i)}].nodePort`, valueAt(list[i], 'nodePort') ?? 0),
    ),
    ...repeats('port').map((i) => duplicateField(`${at}.ports[${String(i)}]`, shown(list[i]))),
  ];
}

function nodePortErrors(spec: JsonObject, at: string): FieldErrors {
  if (spec['type'] !== 'ClusterIP') return [];
  const detail = "may not be used when `type` is 'ClusterIP'";
  return listAt(spec, 'ports').flatMap((port, i) =>
    (numberAt(port, 'nodePort') ?? 0) === 0
      ? []
      : [forbiddenField(`${at}.ports[${String(i)}].nodePort`, detail)],
  );
}

/** Rejects fields that apply only to a LoadBalancer. */
function balancerErrors(spec: JsonObject, at: string): FieldErrors {
  if (spec['type'] === 'LoadBalancer') return [];
  const detail = "may only be used when `type` is 'LoadBalancer'";
  // k8s capitalizes the first of these names.
  const names = {
    loadBalancerSourceRanges: 'LoadBalancerSourceRanges',
    allocateLoadBalancerNodePorts: 'allocateLoadBalancerNodePorts',
    loadBalancerClass: 'loadBalancerClass',
  };
  return Object.entries(names)
    .filter(([field]) => spec[field] !== undefined)
    .map(([, shown]) => forbiddenField(`${at}.${shown}`, detail));
}

function trafficErrors(spec: JsonObject, at: string): FieldErrors {
  const place = `${at}.externalTrafficPolicy`;
  const policy = spec['externalTrafficPolicy'];
  const type = textAt(spec, 'type');
  const isExternal =
    type === 'LoadBalancer' ||
    type === 'NodePort' ||
    (type === 'ClusterIP' && listAt(spec, 'externalIPs').length > 0);
  if (isExternal) return required(oneOf('Cluster', 'Local'))(policy, place);
  if (policy === undefined || policy === '') return [];
  return [invalidField(place, policy, 'may only be set for externally-accessible services')];
}

const SOURCE_RANGES = 'service.beta.kubernetes.io/load-balancer-source-ranges';

const paddedCidr: Check = (range, at) => cidr(textAt(range).trim(), at);

const topologyAnnotations = object((service) => {
  const { [TOPOLOGY_MODE]: mode, [TOPOLOGY_HINTS]: hints } = objectAt(
    service,
    'metadata',
    'annotations',
  );
  if (mode === undefined || hints === undefined || mode === hints) return [];
  const detail = `must match annotations[${TOPOLOGY_HINTS}] when both are specified`;
  return [invalidField(`metadata.annotations[${TOPOLOGY_MODE}]`, mode, detail)];
});

/** Checks the source ranges annotation, which counts only without `loadBalancerSourceRanges`. */
const sourceRangesAnnotation = object(({ metadata, spec }) => {
  const ranges = valueAt(metadata, 'annotations', SOURCE_RANGES);
  if (typeof ranges !== 'string' || listAt(spec, 'loadBalancerSourceRanges').length > 0) return [];
  const at = `metadata.annotations[${SOURCE_RANGES}]`;
  const errors = ranges.trim() === '' ? [] : eachUnindexed(paddedCidr)(ranges.split(','), at);
  if (textAt(spec, 'type') === 'LoadBalancer') return errors;
  return [forbiddenField(at, "may only be used when `type` is 'LoadBalancer'"), ...errors];
});

const isLoadBalancer = (spec: JsonObject): boolean => spec['type'] === 'LoadBalancer';
const hasClusterIp = (spec: JsonObject): boolean => spec['type'] !== 'ExternalName';
/** Whether a Service needs a `healthCheckNodePort`. */
export const hasHealthCheck = (spec: JsonObject): boolean =>
  isLoadBalancer(spec) && spec['externalTrafficPolicy'] === 'Local';

const withClusterIp = (...checks: readonly Check[]): Validation =>
  always(fields({ spec: when(hasClusterIp, ...checks) }));
const listsAgree = withClusterIp(object(primaryAddressErrors), families);
const addressesAgree = withClusterIp(object(addressErrors));
const addressForms = withClusterIp(
  when((spec) => listAt(spec, 'clusterIPs')[0] !== 'None', fields({ clusterIPs: each(ipAddress) })),
);

/** The fields that must be valid before anything is allocated. */
export function ipFieldValidation(gates: FeatureGates): Validation {
  const forms = withLegacyAddresses(gates, addressForms);
  return (service, old) => {
    const errors = forms(service, old);
    return [...listsAgree(service), ...(errors.length > 0 ? errors : addressesAgree(service))];
  };
}

const otherFields = (trafficDistribution: Check): Validation =>
  always(
    topologyAnnotations,
    fields({
      spec: all(
        object(typeErrors),
        ports,
        fields({ selector: labelErrors }),
        affinity,
        fields({
          externalIPs: each(reachableAddress),
          type: required(oneOf('ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort')),
        }),
        object(nodePortErrors),
        object(repeatedPortErrors),
        misplaced('loadBalancerSourceRanges', each(paddedCidr), 'LoadBalancerSourceRanges'),
        object(balancerErrors),
        when(isLoadBalancer, fields({ loadBalancerClass: qualifiedName })),
        object(trafficErrors),
        when(
          (spec) => !hasHealthCheck(spec),
          fields({
            healthCheckNodePort: invalidIfSet(
              "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
            ),
          }),
        ),
        fields({
          healthCheckNodePort: portNumber,
          internalTrafficPolicy: oneOf('Cluster', 'Local'),
          trafficDistribution,
        }),
      ),
    }),
    sourceRangesAnnotation,
  );

/** A field is immutable for as long as it applies to the Service's type. */
function changeErrors(spec: JsonObject, before: JsonObject): FieldErrors {
  const stays = (condition: (version: JsonObject) => boolean): boolean =>
    condition(spec) && condition(before);
  const detail = 'may not change once set';
  const errors: FieldError[] = [];
  if (stays(hasClusterIp)) {
    const list = listAt(spec, 'clusterIPs');
    for (const [i, address] of listAt(before, 'clusterIPs').entries()) {
      if ((list[i] ?? address) !== address)
        errors.push(invalidField(`spec.clusterIPs[${i}]`, list, detail));
    }
  }
  if (stays(isLoadBalancer) && spec['loadBalancerClass'] !== before['loadBalancerClass']) {
    errors.push(invalidField('spec.loadBalancerClass', spec['loadBalancerClass'], detail));
  }
  if (stays(hasHealthCheck) && spec['healthCheckNodePort'] !== before['healthCheckNodePort']) {
    errors.push(forbiddenField('spec.healthCheckNodePort', 'field is immutable'));
  }
  return errors;
}

/** k8s checks the IP fields before it allocates, and reports their errors alone. */
export function serviceValidation(gates: FeatureGates): Validation {
  const ipErrors = ipFieldValidation(gates);
  const newer = gates.isEnabled('PreferSameTrafficDistribution')
    ? ['PreferSameZone', 'PreferSameNode']
    : [];
  const otherErrors = withLegacyAddresses(gates, otherFields(oneOf('PreferClose', ...newer)));
  return (service, old) => {
    const errors = ipErrors(service, old);
    if (errors.length > 0) return errors;
    return [
      ...changeErrors(objectAt(service, 'spec'), objectAt(old, 'spec')),
      ...otherErrors(service, old),
    ];
  };
}

/** The 422 for errors that are found during allocation, apart from the Service's validation. */
export function invalidService({ metadata }: KubernetesObject, errors: FieldErrors): Error {
  const causes = errors.map((error) => ({ ...error }));
  return invalid({ group: '', kind: 'Service' }, metadata.name ?? '', causes);
}
