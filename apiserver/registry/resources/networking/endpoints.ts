/** Endpoints and EndpointSlices (k8s: core/validation, discovery/validation). */
import type { FeatureGates } from '../../../features';
import { requiredField } from '../../../machinery/field-error';
import { listAt, numberAt, textAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import {
  dnsLabelProblems,
  dnsSubdomainProblems,
  labelValueProblems,
} from '../../../machinery/name-validation';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { gated } from '../gated-fields';
import { atMostThree, column, countAt, none, printer, scalarText } from '../printers/columns';
import {
  canonicalIp,
  familyOf,
  ipWarningsFor,
  reachableAddress,
  withLegacyAddresses,
} from '../validation/addresses';
import { always, immutable, type Validation } from '../validation/change';
import {
  all,
  each,
  eachUnindexed,
  fields,
  isUnset,
  maxItems,
  object,
  oneOf,
  orEmpty,
  orZero,
  present,
  required,
  text,
  textThat,
  untilError,
  type Check,
} from '../validation/check';
import { canonicalAddress } from '../validation/cidrs';
import { dnsLabel, dnsSubdomain, portNumber, qualifiedName } from '../validation/formats';
import { uniqueBy, warningsAt } from '../validation/lists';
import { protocol } from '../workloads/pod/spec/containers';

const addresses = each(
  fields({ ip: orEmpty(reachableAddress), hostname: dnsLabel, nodeName: dnsSubdomain }),
);

/** The ports of a Service or subset; where there are several, each needs a name. */
export function namedPorts(extra: Readonly<Record<string, Check>> = {}): Check {
  const rest = { port: orZero(portNumber), protocol, ...extra, appProtocol: qualifiedName };
  const single = each(fields({ name: dnsLabel, ...rest }));
  const several = each(fields({ name: required(dnsLabel), ...rest }));
  return (value, at) => (listAt(value).length > 1 ? several : single)(value, at);
}

const subset = all(
  object((found, at) =>
    isUnset(found['addresses']) && isUnset(found['notReadyAddresses'])
      ? [requiredField(at, 'must specify `addresses` or `notReadyAddresses`')]
      : [],
  ),
  fields({ addresses, notReadyAddresses: addresses, ports: namedPorts() }),
);

const endpointsPrinter = printer([column('Endpoints')], (object) => {
  const texts = listAt(object, 'subsets').flatMap((subset) => {
    const addresses = listAt(subset, 'addresses').map((each) => textAt(each, 'ip'));
    const ports = listAt(subset, 'ports');
    if (ports.length === 0) return addresses;
    return ports.flatMap((port) =>
      addresses.map((address) => joinHostPort(address, countAt(port, 'port'))),
    );
  });
  return [atMostThree(texts, none)];
});

function joinHostPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${String(port)}` : `${host}:${String(port)}`;
}

/** Describes Endpoints. */
export const endpointsKind: GatedKind = (gates) => ({
  group: '',
  kind: 'Endpoints',
  shortNames: ['ep'],
  ...(gates.isEnabled('EndpointsDeprecation') && {
    deprecation: 'v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice',
  }),
  keySegment: 'services/endpoints',
  allowCreateOnUpdate: true,
  defaults: fill.each('subsets', fill.each('ports', fill.emptyText({ protocol: 'TCP' }))),
  validate: withLegacyAddresses(gates, always(fields({ subsets: each(subset) }))),
  warnings: (found) => [
    ...warningsAt(found, 'subsets.addresses.ip', ipWarningsFor(gates)),
    ...warningsAt(found, 'subsets.notReadyAddresses.ip', ipWarningsFor(gates)),
  ],
  printer: endpointsPrinter,
});

/** Checks addresses. A wrong family is reported at the list, and by older versions at the item. */
function addressesOf(family: string, form: Check, gates: FeatureGates): Check {
  const ofFamily = textThat(
    (address) =>
      canonicalIp(address) === undefined ||
      form(address, '').length > 0 ||
      familyOf(address) === family,
    `must be an ${family} address`,
  );
  return gates.isEnabled('AddressWarnings')
    ? all(each(untilError(form, reachableAddress)), eachUnindexed(ofFamily))
    : each(ofFamily, reachableAddress);
}

const domainName = text((written) => {
  const name = written.replace(/\.$/, '');
  const problems = dnsSubdomainProblems(name);
  if (problems.length > 0) return [problems.join(',')];
  if (!name.includes('.'))
    return ['should be a domain with at least two segments separated by dots'];
  return name.split('.').flatMap(dnsLabelProblems);
});

function hintList(name: Check): Check {
  return untilError(maxItems(8), all(uniqueBy('name'), each(fields({ name: orEmpty(name) }))));
}

const hints = fields({
  forZones: hintList(text(labelValueProblems)),
  forNodes: hintList(dnsSubdomain),
});

const slicePort = fields({
  name: present(dnsLabel),
  protocol: oneOf('SCTP', 'TCP', 'UDP'),
  appProtocol: qualifiedName,
});

function sliceErrors(ofType: Check | undefined): Validation {
  const endpoint = fields({
    addresses: all(maxItems(100), required(ofType, 'must contain at least 1 address')),
    nodeName: dnsSubdomain,
    hostname: dnsLabel,
    hints,
  });
  return always(
    fields({
      addressType: required(oneOf('FQDN', 'IPv4', 'IPv6')),
      ports: untilError(maxItems(20_000), all(each(slicePort), uniqueBy('name'))),
      endpoints: untilError(maxItems(1000), each(endpoint)),
    }),
  );
}

function sliceValidation(gates: FeatureGates): Validation {
  const legacy = (family: string): Validation =>
    withLegacyAddresses(gates, sliceErrors(addressesOf(family, all(), gates)));
  const byType = new Map([
    ['FQDN', sliceErrors(each(required(domainName)))],
    ['IPv4', legacy('IPv4')],
    [
      'IPv6',
      gates.isEnabled('AddressWarnings')
        ? sliceErrors(addressesOf('IPv6', canonicalAddress, gates))
        : legacy('IPv6'),
    ],
  ]);
  return (slice, old) =>
    (byType.get(textAt(slice, 'addressType')) ?? sliceErrors(undefined))(slice, old);
}

const dropNodeHints = fill.each('endpoints', fill.inside('hints', fill.without('forNodes')));
const dropTopology = fill.each('endpoints', fill.without('deprecatedTopology'));

const slicePrinter = printer(
  [column('AddressType'), column('Ports'), column('Endpoints')],
  (object) => {
    const ports = listAt(object, 'ports').map((port) => {
      const number = numberAt(port, 'port');
      return number === undefined ? textAt(port, 'name') : String(number);
    });
    const addresses = listAt(object, 'endpoints').flatMap((each) =>
      listAt(each, 'addresses').map(scalarText),
    );
    return [
      textAt(object, 'addressType'),
      atMostThree(ports, '<unset>'),
      atMostThree(addresses, '<unset>'),
    ];
  },
);

/** EndpointSlice. Its labels tie it to a Service, so they count towards its generation. */
export const endpointSliceKind: GatedKind = (gates) => ({
  group: 'discovery.k8s.io',
  kind: 'EndpointSlice',
  generationFields: ['addressType', 'endpoints', 'ports', 'metadata.labels'],
  defaults: fill.each('ports', fill.absent({ name: '', protocol: 'TCP' })),
  prepare: (slice, old) =>
    sameJson(slice['endpoints'], old?.['endpoints']) ? slice : fill.ofObject(dropTopology)(slice),
  gatedFields: [gated('PreferSameTrafficDistribution', dropNodeHints)],
  countsDroppedFields: !gates.isEnabled('PreferSameTrafficDistribution'),
  validate: sliceValidation(gates),
  validateUpdate: immutable('addressType'),
  warnings: (slice, old) => [
    ...(old === undefined && slice['addressType'] === 'FQDN'
      ? ['spec.addressType: FQDN endpoints are deprecated']
      : []),
    ...warningsAt(slice, 'endpoints.addresses', ipWarningsFor(gates)),
  ],
  printer: slicePrinter,
});
