/** Ingresses and IngressClasses (k8s: networking/validation). */
import { invalidField, requiredField } from '../../../machinery/field-error';
import { listAt, numberAt, objectAt, textAt, valueAt } from '../../../machinery/fields';
import type { TablePrinter } from '../../../machinery/table';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { atMostThree, column, none, printer } from '../printers/columns';
import { withLegacyAddresses } from '../validation/addresses';
import { always, immutable, onCreate, validations, type Validation } from '../validation/change';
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
  dns1035Label,
  dnsLabel,
  dnsSubdomain,
  domainPrefixedPath,
  pathSegment,
  portName,
  portNumber,
  wildcardSubdomain,
} from '../validation/formats';
import {
  ingressPoint,
  ingressPoints,
  loadBalancerAddresses,
  loadBalancerWarnings,
  notAnAddress,
} from './load-balancer';

const objectReference = fields({
  apiGroup: dnsSubdomain,
  kind: required(pathSegment),
  name: required(pathSegment),
});

const backendOf = (serviceName: Check): Check =>
  object((found, at) => {
    const { resource, service } = found;
    if (resource !== undefined && service !== undefined) {
      return [invalidField(at, '', 'cannot set both resource and service backends')];
    }
    if (resource !== undefined) return objectReference(resource, `${at}.resource`);
    if (service === undefined)
      return [invalidField(at, '', 'resource or service backend is required')];
    const name = textAt(service, 'port', 'name');
    const number = numberAt(service, 'port', 'number') ?? 0;
    const errors = [...required(serviceName)(valueAt(service, 'name'), `${at}.service.name`)];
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

const httpPath = (backend: Check): Check =>
  untilError(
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

const ingressSpec = (backend: Check): Check =>
  all(
    object((spec, at) =>
      isUnset(spec['rules']) && spec['defaultBackend'] === undefined
        ? [invalidField(at, null, 'either `defaultBackend` or `rules` must be specified')]
        : [],
    ),
    fields({
      defaultBackend: backend,
      rules: each(
        fields({
          host: all(notAnAddress, host),
          http: fields({ paths: required(each(httpPath(backend))) }),
        }),
      ),
      tls: each(fields({ hosts: each(host), secretName: dnsSubdomain })),
      ingressClassName: dnsSubdomain,
    }),
  );

const relaxedSpec = always(fields({ spec: ingressSpec(backendOf(dnsLabel)) }));

/** Requires backend Service names to start with a letter, unless the stored Ingress fails this. */
function strictSpec(): Validation {
  const strict = always(fields({ spec: ingressSpec(backendOf(dns1035Label)) }));
  return (ingress, old) =>
    (old !== undefined && strict(old).length > 0 ? relaxedSpec : strict)(ingress);
}

const oldClassAnnotation = 'kubernetes.io/ingress.class';

/** On create, the annotation and the field must name the same class. */
const ingressClassErrors = object((found) => {
  const annotation = valueAt(found, 'metadata', 'annotations', oldClassAnnotation);
  const name = valueAt(found, 'spec', 'ingressClassName');
  if (annotation === undefined || name === undefined || annotation === name) return [];
  const detail = 'must match `ingressClassName` when both are specified';
  return [invalidField(`annotations.${oldClassAnnotation}`, annotation, detail)];
});

const ingressPrinter = printer(
  [column('Class'), column('Hosts'), column('Address'), column('Ports')],
  (ingress) => {
    const rules = listAt(ingress, 'spec', 'rules');
    const hosts = rules.map((rule) => textAt(rule, 'host')).filter(Boolean);
    return [
      textAt(ingress, 'spec', 'ingressClassName') || none,
      atMostThree(hosts, '*'),
      loadBalancerAddresses(ingress).join(','),
      listAt(ingress, 'spec', 'tls').length > 0 ? '80, 443' : '80',
    ];
  },
);

/** Describes Ingresses. */
export const ingressKind: GatedKind = (gates) => ({
  group: 'networking.k8s.io',
  kind: 'Ingress',
  shortNames: ['ing'],
  keySegment: 'ingress',
  generationFields: ['spec'],
  initialStatus: () => ({ loadBalancer: {} }),
  validate: validations(
    gates.isEnabled('RelaxedServiceNameValidation') ? relaxedSpec : strictSpec(),
    onCreate(ingressClassErrors),
  ),
  validateStatusUpdate: withLegacyAddresses(gates, always(ingressPoints(each(ingressPoint)))),
  warnings(ingress, old) {
    if (old !== undefined || valueAt(ingress, 'spec', 'ingressClassName') !== undefined) return [];
    if (ingress.metadata.annotations?.[oldClassAnnotation] === undefined) return [];
    const advice = "please use 'spec.ingressClassName' instead";
    return [`annotation "${oldClassAnnotation}" is deprecated, ${advice}`];
  },
  statusWarnings: (ingress) => loadBalancerWarnings(ingress, gates),
  printer: ingressPrinter,
});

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

const plainClassPrinter = printer([column('Controller'), column('Parameters')], (object) => {
  const parameters = objectAt(object, 'spec', 'parameters');
  const group = textAt(parameters, 'apiGroup');
  const kind = textAt(parameters, 'kind');
  const owner = group === '' ? kind : `${kind}.${group}`;
  const isSet = kind !== '';
  return [
    textAt(object, 'spec', 'controller'),
    isSet ? `${owner}/${textAt(parameters, 'name')}` : none,
  ];
});

const classPrinter: TablePrinter = {
  columns: plainClassPrinter.columns,
  cells: (object, nowMs) => {
    const { name = '', annotations } = object.metadata;
    const isDefault = annotations?.['ingressclass.kubernetes.io/is-default-class'] === 'true';
    return [
      isDefault ? `${name} (default)` : name,
      ...plainClassPrinter.cells(object, nowMs).slice(1),
    ];
  },
};

/** Describes IngressClasses. */
export const ingressClassKind: GatedKind = (gates) => ({
  group: 'networking.k8s.io',
  kind: 'IngressClass',
  generationFields: ['spec'],
  defaults: fill.inside('spec', fill.inside('parameters', fill.absent({ scope: 'Cluster' }))),
  validate: always(
    fields({
      spec: fields({ controller: required(all(maxBytes(250), domainPrefixedPath)), parameters }),
    }),
  ),
  validateUpdate: immutable('spec.controller'),
  printer: gates.isEnabled('ArchitectureAndDefaultColumns') ? classPrinter : plainClassPrinter,
});
