/** Services (k8s: core/validation, ValidateService). */
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
} from '../../../../machinery/field-error';
import { labelErrors } from '../../../../machinery/label-validation';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { listAt, numberAt, objectAt, textAt, valueAt } from '../../fields';
import { cidr, familyOf, ipAddress, reachableAddress } from '../../validation/addresses';
import type { Validation } from '../../validation/change';
import {
  all,
  alwaysOneOf,
  distinct,
  each,
  fields,
  number,
  object,
  oneOf,
  orZero,
  required,
  text,
  type FieldErrors,
} from '../../validation/check';
import { protocol } from '../../workloads/pod/spec/containers';
import {
  dnsLabel,
  dnsSubdomain,
  portNumber,
  portNumberOrName,
  qualifiedName,
} from '../../validation/formats';

/** Whether clients find the pods' own addresses under the service's name. */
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

const ports = object((spec, at) => {
  const list = listAt(spec, 'ports');
  const port = fields({
    name: list.length > 1 ? required(dnsLabel) : dnsLabel,
    port: orZero(portNumber),
    protocol,
    targetPort: portNumberOrName,
    appProtocol: qualifiedName,
  });
  return all(each(port), distinct('name'))(list, `${at}.ports`);
});

const affinityTimeout = number(
  (seconds) => seconds > 0 && seconds <= 86_400,
  'must be greater than 0 and less than 86400',
);

const affinity = fields({
  sessionAffinity: required(oneOf('ClientIP', 'None')),
  sessionAffinityConfig: fields({ clientIP: fields({ timeoutSeconds: affinityTimeout }) }),
});

/** `clusterIP` is the first of `clusterIPs`; there are two at most, one of each family. */
function addressErrors(spec: JsonObject, at: string): FieldErrors {
  if (spec['type'] === 'ExternalName') return [];
  const place = `${at}.clusterIPs`;
  const [first, list] = [textAt(spec, 'clusterIP'), listAt(spec, 'clusterIPs')];
  const refuse = (detail: string): FieldErrors => [invalidField(place, list, detail)];
  if (first === '' && list.length > 0) {
    return refuse('must be empty when `clusterIP` is not specified');
  }
  if (first !== '' && list[0] !== first) return refuse('first value must match `clusterIP`');
  if (list.length > 1 && list[0] === 'None') {
    return refuse("'None' must be the first and only value");
  }
  if (isHeadless(spec)) return [];
  const errors = each(ipAddress)(list, place);
  if (errors.length > 0) return errors;
  if (list.length > 2) return refuse('may only hold up to 2 values');
  const families = list.map((address) => familyOf(textAt(address)));
  if (new Set(families).size < families.length) {
    return refuse('may specify no more than one IP for each IP family');
  }
  return listAt(spec, 'ipFamilies').flatMap((family, i) => {
    const found = families[i];
    if (found === undefined || found === family) return [];
    const detail = `expected an ${textAt(family)} value as indicated by \`ipFamilies[${String(i)}]\``;
    return [invalidField(`${place}[${String(i)}]`, list[i], detail)];
  });
}

const families = fields({
  ipFamilies: all(each(alwaysOneOf('IPv4', 'IPv6')), distinct()),
  ipFamilyPolicy: oneOf('PreferDualStack', 'RequireDualStack', 'SingleStack'),
});

/** Each pair of protocol and number once, among the service's ports and the nodes'. */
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
  // k8s prints a port of Go's type with nothing but these two filled in.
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

/** Fields that only a load balancer has a use for. */
function balancerErrors(spec: JsonObject, at: string): FieldErrors {
  if (spec['type'] === 'LoadBalancer') return [];
  const detail = "may only be used when `type` is 'LoadBalancer'";
  // k8s writes the first of these names with a capital.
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

const service = fields({
  spec: all(
    object(typeErrors),
    ports,
    fields({ selector: labelErrors }),
    affinity,
    families,
    object(addressErrors),
    fields({
      externalIPs: each(reachableAddress),
      type: required(oneOf('ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort')),
    }),
    object(nodePortErrors),
    object(repeatedPortErrors),
    fields({ loadBalancerSourceRanges: each(text((range) => rangeProblems(range.trim()))) }),
    object(balancerErrors),
    fields({ loadBalancerClass: qualifiedName }),
    object(trafficErrors),
    fields({
      internalTrafficPolicy: oneOf('Cluster', 'Local'),
      trafficDistribution: oneOf('PreferClose', 'PreferSameNode', 'PreferSameZone'),
    }),
  ),
});

function rangeProblems(range: string): readonly string[] {
  return cidr(range, '').map(({ message }) => message.slice(message.indexOf('": ') + 3));
}

/** An address once given stays, unless the service becomes or was a mere name. */
function serviceChange(now: KubernetesObject, old: KubernetesObject): FieldErrors {
  const [spec, before] = [objectAt(now, 'spec'), objectAt(old, 'spec')];
  if ([spec, before].some((each) => each['type'] === 'ExternalName')) return [];
  const [list, known] = [listAt(spec, 'clusterIPs'), listAt(before, 'clusterIPs')];
  const at = 'spec.clusterIPs[0]';
  if (known.length === 0) return [];
  if (list.length === 0) return [invalidField(at, null, 'primary clusterIP can not be unset')];
  return list[0] === known[0] ? [] : [invalidField(at, list, 'may not change once set')];
}

/** By resource. */
export const serviceValidations: Readonly<Record<string, Validation>> = {
  services: { check: service, change: serviceChange },
};
