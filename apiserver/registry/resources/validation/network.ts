/** Endpoints, ingresses, network policies and their kin (k8s: core, discovery, networking). */
import {
  forbiddenField,
  invalidField,
  requiredField,
  tooManyField,
} from '../../../machinery/field-error';
import { listAt, numberAt, textAt, valueAt } from '../../../machinery/fields';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import { protocol } from '../workloads/pod/spec/containers';
import { cidr, ipAddress, isStrictSubset, reachableAddress } from './addresses';
import { immutable, type Validation } from './change';
import {
  all,
  alwaysOneOf,
  distinct,
  each,
  fields,
  object,
  oneOf,
  orZero,
  present,
  required,
  text,
  type Check,
  type FieldErrors,
} from './check';
import {
  dnsLabel,
  dnsSubdomain,
  domainPrefixedPath,
  pathSegment,
  portName,
  portNumber,
  portNumberOrName,
  qualifiedName,
  wildcardSubdomain,
} from './formats';

const endpointAddress = fields({
  ip: required(reachableAddress),
  hostname: dnsLabel,
  nodeName: dnsSubdomain,
});

/** Where a port has siblings, it needs a name. */
const namedPorts: Check = (value, at) =>
  each(
    fields({
      name: listAt(value).length > 1 ? required(dnsLabel) : dnsLabel,
      port: orZero(portNumber),
      protocol,
      appProtocol: qualifiedName,
    }),
  )(value, at);

const endpoints = fields({
  subsets: each(
    object((subset, at) =>
      listAt(subset, 'addresses').length + listAt(subset, 'notReadyAddresses').length === 0
        ? [requiredField(at, 'must specify `addresses` or `notReadyAddresses`')]
        : [],
    ),
    fields({
      addresses: each(endpointAddress),
      notReadyAddresses: each(endpointAddress),
      ports: namedPorts,
    }),
  ),
});

function atMost(most: number): Check {
  return (value, at) => {
    const count = listAt(value).length;
    return count > most ? [tooManyField(at, count, most)] : [];
  };
}

const endpointSlice = object((slice) => {
  const isName = slice['addressType'] === 'FQDN';
  const addresses = all(
    required(undefined, 'must contain at least 1 address'),
    atMost(100),
    each(isName ? dnsSubdomain : reachableAddress),
  );
  return fields({
    addressType: required(oneOf('FQDN', 'IPv4', 'IPv6')),
    endpoints: all(atMost(1000), each(fields({ addresses, hostname: dnsLabel }))),
    ports: all(
      atMost(100),
      each(fields({ name: present(dnsLabel), protocol, appProtocol: qualifiedName })),
      distinct('name'),
    ),
  })(slice, '');
});

const objectReference = fields({
  apiGroup: dnsSubdomain,
  kind: required(pathSegment),
  name: required(pathSegment),
});

const backend = object((found, at) => {
  const { resource, service } = found;
  if (resource !== undefined && service !== undefined) {
    return [invalidField(at, '', 'cannot set both resource and service backends')];
  }
  if (resource !== undefined) return objectReference(resource, `${at}.resource`);
  if (service === undefined)
    return [invalidField(at, '', 'resource or service backend is required')];
  const [name, number] = [
    textAt(service, 'port', 'name'),
    numberAt(service, 'port', 'number') ?? 0,
  ];
  const errors = [...required(dnsLabel)(valueAt(service, 'name'), `${at}.service.name`)];
  if (name !== '' && number !== 0) {
    return [...errors, invalidField(at, '', 'cannot set both port name & port number')];
  }
  if (name !== '') return [...errors, ...portName(name, `${at}.service.port.name`)];
  if (number !== 0) return [...errors, ...portNumber(number, `${at}.service.port.number`)];
  return [...errors, requiredField(at, 'port name or number is required')];
});

const ingressPath = text((path) => {
  const problems: string[] = [];
  for (const part of ['//', '/./', '/../', '%2f', '%2F']) {
    if (path.includes(part)) problems.push(`must not contain '${part}'`);
  }
  for (const end of ['/..', '/.']) {
    if (path.endsWith(end)) problems.push(`cannot end with '${end}'`);
  }
  return problems;
});

const ingressRule = object((rule, at) => {
  const [type, path] = [textAt(rule, 'pathType'), textAt(rule, 'path')];
  // What only one controller understands may be anything, even nothing.
  const isFree = type !== 'Exact' && type !== 'Prefix';
  const isAbsolute = path.startsWith('/') || (isFree && path === '');
  if (type === '') return [requiredField(`${at}.pathType`, 'pathType must be specified')];
  return [
    ...alwaysOneOf('Exact', 'ImplementationSpecific', 'Prefix')(type, `${at}.pathType`),
    ...(isAbsolute ? [] : [invalidField(`${at}.path`, path, 'must be an absolute path')]),
    ...(isFree ? [] : ingressPath(path, `${at}.path`)),
    ...backend(rule['backend'] ?? {}, `${at}.backend`),
  ];
});

const host: Check = (value, at) =>
  textAt(value).includes('*') ? wildcardSubdomain(value, at) : dnsSubdomain(value, at);

const ruleHost: Check = (value, at) => [
  ...(ipAddress(value, at).length === 0 && textAt(value) !== ''
    ? [invalidField(at, value, 'must be a DNS name, not an IP address')]
    : []),
  ...host(value, at),
];

const ingress = fields({
  spec: all(
    object((spec, at) => {
      if (listAt(spec, 'rules').length > 0 || spec['defaultBackend'] !== undefined) return [];
      const detail = 'either `defaultBackend` or `rules` must be specified';
      return [invalidField(at, null, detail)];
    }),
    fields({
      defaultBackend: backend,
      rules: each(fields({ host: ruleHost, http: fields({ paths: required(each(ingressRule)) }) })),
      tls: each(fields({ hosts: each(host), secretName: dnsSubdomain })),
      ingressClassName: dnsSubdomain,
    }),
  ),
});

const oldClassAnnotation = 'kubernetes.io/ingress.class';

/** Annotation and field name the same class, at first. */
const ingressClassErrors = object((found) => {
  const annotation = valueAt(found, 'metadata', 'annotations', oldClassAnnotation);
  const name = valueAt(found, 'spec', 'ingressClassName');
  if (annotation === undefined || name === undefined || annotation === name) return [];
  const detail = 'must match `ingressClassName` when both are specified';
  return [invalidField(`annotations.${oldClassAnnotation}`, annotation, detail)];
});

const classParameters = all(
  objectReference,
  object((parameters, at) => {
    const place = `${at}.namespace`;
    const hasNamespace = parameters['namespace'] !== undefined;
    if (parameters['scope'] === 'Namespace' && !hasNamespace) {
      return [requiredField(place, "`parameters.scope` is set to 'Namespace'")];
    }
    return parameters['scope'] === 'Cluster' && hasNamespace
      ? [forbiddenField(place, "`parameters.scope` is set to 'Cluster'")]
      : [];
  }),
  fields({ scope: required(oneOf('Cluster', 'Namespace')), namespace: dnsLabel }),
);

const policyPort = object((port, at) => {
  const { endPort } = port;
  const errors = [...oneOf('TCP', 'UDP', 'SCTP')(port['protocol'], `${at}.protocol`)];
  if (port['port'] !== undefined) errors.push(...portNumberOrName(port['port'], `${at}.port`));
  if (endPort === undefined) return errors;
  const refuse = (detail: string): FieldErrors => [
    ...errors,
    invalidField(`${at}.endPort`, endPort, detail),
  ];
  if (port['port'] === undefined)
    return refuse('may not be specified when `port` is not specified');
  if (typeof port['port'] === 'string') {
    return refuse('may not be specified when `port` is non-numeric');
  }
  if ((numberAt(endPort) ?? 0) < (numberAt(port, 'port') ?? 0)) {
    return refuse('must be greater than or equal to `port`');
  }
  return [...errors, ...portNumber(endPort, `${at}.endPort`)];
});

const ipBlock = all(
  fields({ cidr: required(cidr), except: each(cidr) }),
  object((block, at) =>
    listAt(block, 'except').flatMap((range, i) =>
      isStrictSubset(textAt(range), textAt(block, 'cidr'))
        ? []
        : [invalidField(`${at}.except[${String(i)}]`, range, 'must be a strict subset of `cidr`')],
    ),
  ),
);

const policyPeer = object((peer, at) => {
  const { podSelector, namespaceSelector } = peer;
  const hasSelector = podSelector !== undefined || namespaceSelector !== undefined;
  const hasBlock = peer['ipBlock'] !== undefined;
  return [
    ...labelSelectorErrors(podSelector, `${at}.podSelector`),
    ...labelSelectorErrors(namespaceSelector, `${at}.namespaceSelector`),
    ...ipBlock(peer['ipBlock'], `${at}.ipBlock`),
    ...(hasSelector || hasBlock ? [] : [requiredField(at, 'must specify a peer')]),
    ...(hasSelector && hasBlock
      ? [forbiddenField(at, 'may not specify both ipBlock and another peer')]
      : []),
  ];
});

const networkPolicy = fields({
  spec: fields({
    podSelector: labelSelectorErrors,
    ingress: each(fields({ ports: each(policyPort), from: each(policyPeer) })),
    egress: each(fields({ ports: each(policyPort), to: each(policyPeer) })),
    policyTypes: each(alwaysOneOf('Ingress', 'Egress')),
  }),
});

const parent = fields({
  group: dnsSubdomain,
  resource: required(pathSegment),
  name: required(pathSegment),
  namespace: pathSegment,
});

const serviceCidr = fields({
  spec: fields({ cidrs: required(each(cidr), 'at least one CIDR required') }),
});

/** By resource. */
export const networkValidations: Readonly<Record<string, Validation>> = {
  endpoints: { check: endpoints },
  endpointslices: { check: endpointSlice, change: immutable('addressType') },
  ingressclasses: {
    check: fields({
      spec: fields({ controller: required(domainPrefixedPath), parameters: classParameters }),
    }),
    change: immutable('spec.controller'),
  },
  ingresses: { check: ingress, checkNew: ingressClassErrors },
  ipaddresses: {
    check: fields({
      metadata: fields({ name: ipAddress }),
      spec: fields({ parentRef: required(parent) }),
    }),
    change: immutable('spec.parentRef'),
  },
  networkpolicies: { check: networkPolicy },
  servicecidrs: { check: serviceCidr },
};
