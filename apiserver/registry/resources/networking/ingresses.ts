/** Ingresses and IngressClasses (k8s: networking/validation). */
import { invalidField, requiredField } from '../../../machinery/field-error';
import { numberAt, textAt, valueAt } from '../../../machinery/fields';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
import { immutable } from '../validation/change';
import {
  all,
  each,
  fields,
  forbiddenIfSet,
  isUnset,
  maxBytes,
  object,
  oneOf,
  orEmpty,
  required,
  requiredPointer,
  text,
  textThat,
  untilError,
  when,
  type Check,
} from '../validation/check';
import {
  dnsLabel,
  dnsSubdomain,
  domainPrefixedPath,
  pathSegment,
  portName,
  portNumber,
  wildcardSubdomain,
} from '../validation/formats';
import { ingressPoint, ingressPoints, loadBalancerWarnings, notAnAddress } from './load-balancer';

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

const absolute = textThat((path) => path.startsWith('/'), 'must be an absolute path');

const httpPath = untilError(
  fields({ pathType: requiredPointer('pathType must be specified') }),
  all(
    when(
      ({ pathType }) => pathType === 'Exact' || pathType === 'Prefix',
      fields({ path: orEmpty(all(absolute, ingressPath)) }),
    ),
    when(({ pathType }) => pathType === 'ImplementationSpecific', fields({ path: absolute })),
    fields({ pathType: oneOf('Exact', 'ImplementationSpecific', 'Prefix'), backend }),
  ),
);

const host: Check = (value, at) =>
  (textAt(value).includes('*') ? wildcardSubdomain : dnsSubdomain)(value, at);

const ingressSpec = all(
  object((spec, at) =>
    isUnset(spec['rules']) && spec['defaultBackend'] === undefined
      ? [invalidField(at, null, 'either `defaultBackend` or `rules` must be specified')]
      : [],
  ),
  fields({
    defaultBackend: backend,
    rules: each(
      fields({ host: all(notAnAddress, host), http: fields({ paths: required(each(httpPath)) }) }),
    ),
    tls: each(fields({ hosts: each(host), secretName: dnsSubdomain })),
    ingressClassName: dnsSubdomain,
  }),
);

const oldClassAnnotation = 'kubernetes.io/ingress.class';

/** On create, the annotation and the field must name the same class. */
const ingressClassErrors = object((found) => {
  const annotation = valueAt(found, 'metadata', 'annotations', oldClassAnnotation);
  const name = valueAt(found, 'spec', 'ingressClassName');
  if (annotation === undefined || name === undefined || annotation === name) return [];
  const detail = 'must match `ingressClassName` when both are specified';
  return [invalidField(`annotations.${oldClassAnnotation}`, annotation, detail)];
});

/** The validation and warnings of Ingresses. */
export const ingressRules: KindRules = {
  initialStatus: () => ({ loadBalancer: {} }),
  check: fields({ spec: ingressSpec }),
  checkNew: ingressClassErrors,
  checkStatus: ingressPoints(each(ingressPoint)),
  warnings(ingress, old) {
    if (old !== undefined || valueAt(ingress, 'spec', 'ingressClassName') !== undefined) return [];
    if (ingress.metadata.annotations?.[oldClassAnnotation] === undefined) return [];
    const advice = "please use 'spec.ingressClassName' instead";
    return [`annotation "${oldClassAnnotation}" is deprecated, ${advice}`];
  },
  overrides: { statusWarnings: loadBalancerWarnings },
};

const parameters = all(
  objectReference,
  fields({ scope: oneOf('Cluster', 'Namespace') }),
  when(
    ({ scope }) => scope === 'Namespace',
    fields({
      namespace: all(requiredPointer("`parameters.scope` is set to 'Namespace'"), dnsLabel),
    }),
  ),
  when(
    ({ scope }) => scope === 'Cluster',
    fields({ namespace: forbiddenIfSet("`parameters.scope` is set to 'Cluster'") }),
  ),
);

/** The defaults and validation of IngressClasses. The controller is immutable. */
export const ingressClassRules: KindRules = {
  defaults: fill.inside('spec', fill.inside('parameters', fill.absent({ scope: 'Cluster' }))),
  check: fields({
    spec: fields({ controller: required(all(maxBytes(250), domainPrefixedPath)), parameters }),
  }),
  change: immutable('spec.controller'),
};
