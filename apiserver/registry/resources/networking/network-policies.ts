/** NetworkPolicies (k8s: networking/validation). */
import { forbiddenField, invalidField, requiredField } from '../../../machinery/field-error';
import { numberAt, textAt, valueAt } from '../../../machinery/fields';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import type { GatedKind } from '../builtin-kind';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import { column, printer, selectorText } from '../printers/columns';
import { withLegacyAddresses } from '../validation/addresses';
import { always } from '../validation/change';
import {
  all,
  each,
  fields,
  isUnset,
  object,
  oneOf,
  required,
  textThat,
  untilError,
  type FieldErrors,
} from '../validation/check';
import { cidr, cidrWarningsFor, isStrictSubset, parseCidr } from '../validation/cidrs';
import { portNumber, portNumberOrName } from '../validation/formats';
import { listThat, warningsAt } from '../validation/lists';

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

const exceptions = object((block, at) => {
  const outer = parseCidr(textAt(block, 'cidr'));
  if (outer === undefined) return [];
  const isInside = (range: string): boolean => {
    const inner = parseCidr(range);
    return inner === undefined || isStrictSubset(inner, outer);
  };
  return each(cidr, textThat(isInside, 'must be a strict subset of `cidr`'))(
    block['except'],
    `${at}.except`,
  );
});

const ipBlock = all(fields({ cidr: required(cidr) }), exceptions);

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

/** Egress is among the default types only if there are rules for it. */
const defaultTypes: Fill = (spec) =>
  isUnset(spec['policyTypes'])
    ? { ...spec, policyTypes: isUnset(spec['egress']) ? ['Ingress'] : ['Ingress', 'Egress'] }
    : spec;

const portDefaults = fill.each('ports', fill.absent({ protocol: 'TCP' }));

const policyErrors = always(
  fields({
    spec: fields({
      podSelector: labelSelectorErrors,
      ingress: each(fields({ ports: each(policyPort), from: each(policyPeer) })),
      egress: each(fields({ ports: each(policyPort), to: each(policyPeer) })),
      policyTypes: untilError(
        listThat((types) => types.length <= 2, 'may not specify more than two policyTypes'),
        each(oneOf('Ingress', 'Egress')),
      ),
    }),
  }),
);

/** Describes NetworkPolicies. */
export const networkPolicyKind: GatedKind = (gates) => ({
  group: 'networking.k8s.io',
  kind: 'NetworkPolicy',
  shortNames: ['netpol'],
  generationFields: ['spec'],
  exactFields: ['spec'],
  defaults: fill.ensured(
    'spec',
    defaultTypes,
    fill.each('ingress', portDefaults),
    fill.each('egress', portDefaults),
  ),
  validate: withLegacyAddresses(gates, policyErrors),
  warnings: (policy) =>
    (['spec.ingress.from', 'spec.egress.to'] as const).flatMap((peers) => [
      ...warningsAt(policy, `${peers}.ipBlock.cidr`, cidrWarningsFor(gates)),
      ...warningsAt(policy, `${peers}.ipBlock.except`, cidrWarningsFor(gates)),
    ]),
  printer: printer([column('Pod-Selector')], (object) => [
    selectorText(valueAt(object, 'spec', 'podSelector')),
  ]),
});
