/** Warnings about Services (k8s: pkg/api/service/warnings.go). */
import { isIP } from 'node:net';
import type { FeatureGates } from '../../../../features';
import { objectAt } from '../../../../machinery/fields';
import type { KubernetesObject } from '../../../../machinery/object';
import { canonicalIp, ipWarningsFor, type TextWarnings } from '../../validation/addresses';
import { isUnset } from '../../validation/check';
import { cidrWarningsFor, parseCidr } from '../../validation/cidrs';
import { warningsAt } from '../../validation/lists';

/** The deprecated predecessor of {@link TOPOLOGY_MODE}. */
export const TOPOLOGY_HINTS = 'service.kubernetes.io/topology-aware-hints';

/** The annotation that enables topology-aware routing. */
export const TOPOLOGY_MODE = 'service.kubernetes.io/topology-mode';

/** Fields that are ignored, deprecated or not canonical. */
export function serviceWarnings(service: KubernetesObject, gates: FeatureGates): readonly string[] {
  const spec = objectAt(service, 'spec');
  const has = (field: string): boolean => !isUnset(spec[field]);
  const isExternalName = spec['type'] === 'ExternalName';
  const warnings: string[] = [];
  if (service.metadata.annotations?.[TOPOLOGY_HINTS] !== undefined) {
    warnings.push(
      `annotation ${TOPOLOGY_HINTS} is deprecated, please use ${TOPOLOGY_MODE} instead`,
    );
  }
  if (spec['clusterIP'] === 'None' && gates.isEnabled('HeadlessServiceWarnings')) {
    const ignored = ['loadBalancerIP', 'externalIPs'].filter(has);
    if (spec['sessionAffinity'] !== 'None') ignored.push('SessionAffinity');
    warnings.push(...ignored.map((field) => `spec.${field} is ignored for headless services`));
  } else if (has('externalIPs') && (isExternalName || gates.isEnabled('ExternalIPsDeprecation'))) {
    warnings.push(
      isExternalName
        ? 'spec.externalIPs is ignored when spec.type is "ExternalName"'
        : 'spec.externalIPs is deprecated and may no longer be implemented in some clusters',
    );
  }
  if (!isExternalName && has('externalName')) {
    warnings.push('spec.externalName is ignored when spec.type is not "ExternalName"');
  }
  if (spec['trafficDistribution'] === 'PreferClose' && gates.isEnabled('PreferCloseDeprecation')) {
    warnings.push('spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone"');
  }
  const [ipWarnings, cidrWarnings] = gates.isEnabled('AddressWarnings')
    ? [ipWarningsFor(gates), cidrWarningsFor(gates)]
    : [goAddressWarnings, goPrefixWarnings];
  return [
    ...warnings,
    ...(spec['clusterIP'] === 'None' ? [] : warningsAt(service, 'spec.clusterIPs', ipWarnings)),
    ...warningsAt(service, 'spec.externalIPs', ipWarnings),
    ...warningsAt(service, 'spec.loadBalancerIP', ipWarnings),
    ...warningsAt(service, 'spec.loadBalancerSourceRanges', cidrWarnings),
  ];
}

const ACCEPTED = 'was accepted, but will be invalid in a future Kubernetes release';

/** The error of Go's `netip.ParseAddr`, exact for the common mistakes. */
function parseError(value: string): string {
  const separator = /[.:%]/.exec(value)?.[0];
  const problem =
    separator === '%'
      ? 'missing IPv6 address'
      : separator === '.' && /(^|\.)0\d/.test(value)
        ? 'IPv4 field has octet with leading zero'
        : 'unable to parse IP';
  return `ParseAddr(${JSON.stringify(value)}): ${problem}`;
}

function formWarnings(subject: string, value: string, canonical = value): readonly string[] {
  if (canonical === value || !canonical.includes(':')) return [];
  const risk = 'which may cause controller apply-loops';
  return [`${subject} "${value}" is not in RFC 5952 canonical format ("${canonical}"), ${risk}`];
}

/** A Service's address warnings in versions before `AddressWarnings`, which quote Go's parser. */
const goAddressWarnings: TextWarnings = (value, at) =>
  isIP(value) === 0
    ? [`${at}: IP address ${ACCEPTED}: ${parseError(value)}`]
    : formWarnings(`${at}: IPv6 address`, value, canonicalIp(value));

const goPrefixWarnings: TextWarnings = (value, at) => {
  const address = value.replace(/\/.*/, '');
  return isIP(address) === 0
    ? [`${at}: IP prefix ${ACCEPTED}: netip.ParsePrefix("${value}"): ${parseError(address)}`]
    : formWarnings(`${at}: IPv6 prefix`, value, parseCidr(value)?.canonical);
};
