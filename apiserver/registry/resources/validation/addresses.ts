/** IP addresses, with the messages of k8s apimachinery/util/validation/ip.go. */
import { BlockList, isIP, isIPv4, isIPv6, SocketAddress } from 'node:net';
import type { FeatureGates } from '../../../features';
import type { FieldError } from '../../../machinery/field-error';
import type { KubernetesObject } from '../../../machinery/object';
import { all, text, type FieldErrors } from './check';
import type { OlderCause } from './older-causes';

const ipExample = 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)';

/** An address of either family, in no ambiguous form. See {@link withLegacyAddresses}. */
export const ipAddress = text((value) => {
  const canonical = canonicalIp(value);
  if (canonical === undefined) return [ipExample];
  if (isIP(value) === 0) return ['must not have leading 0s'];
  return isIPv6(value) && isIPv4(canonical) ? ['must not be an IPv4-mapped IPv6 address'] : [];
});

const AMBIGUOUS =
  /: must not (have leading 0s|(be|have) an IPv4-mapped|have bits set beyond)[^"]*$/;

/** Accepts ambiguous addresses before StrictIPCIDRValidation. After it, stored ones fail too. */
export const ambiguousAddress: OlderCause = {
  before: 'StrictIPCIDRValidation',
  error: AMBIGUOUS,
  was: () => [],
};

/**
 * For fields that predate StrictIPCIDRValidation: accepts ambiguous addresses and CIDRs while the
 * gate is off, and afterwards those that the stored object has.
 */
export function withLegacyAddresses<Old extends KubernetesObject | undefined>(
  gates: FeatureGates,
  validate: (object: KubernetesObject, old: Old) => FieldErrors,
): (object: KubernetesObject, old?: Old) => FieldErrors {
  const isAmbiguous = ({ message }: FieldError): boolean => AMBIGUOUS.test(message);
  return (object, old) => {
    const errors = validate(object, old as Old);
    if (!errors.some(isAmbiguous)) return errors;
    if (!gates.isEnabled('StrictIPCIDRValidation')) return errors.filter((e) => !isAmbiguous(e));
    if (old === undefined) return errors;
    const stored = new Set(
      validate(old, old)
        .filter(isAmbiguous)
        .map(({ message }) => message),
    );
    return errors.filter(({ message }) => !stored.has(message));
  };
}

/** An address as Go prints it, or undefined if it is invalid. Leading zeros are read as decimal. */
export function canonicalIp(value: string): string | undefined {
  const address = value.replace(/(?<=^|[.:])0+(?=[0-9a-f])/gi, '');
  if (isIPv4(address)) return address;
  if (!isIPv6(address) || address.includes('%')) return undefined;
  const mapped = /^::ffff:(.*\..*)$/.exec(new SocketAddress({ address, family: 'ipv6' }).address);
  return mapped?.[1] ?? new URL(`http://[${address}]`).hostname.slice(1, -1);
}

/** The warnings about the text of the field `at`. */
export type TextWarnings = (value: string, at: string) => readonly string[];

/** Warns of an address that is not in its canonical form. */
export function ipWarningsFor(gates: FeatureGates): TextWarnings {
  return (value, at) => {
    const canonical = canonicalIp(value) ?? value;
    if (canonical === value || !gates.isEnabled('AddressWarnings')) return [];
    return isIPv6(value) && isIPv6(canonical)
      ? [`${at}: IPv6 address "${value}" should be in RFC 5952 canonical format ("${canonical}")`]
      : [`${at}: non-standard IP address "${value}" ${invalidity(gates)}: use "${canonical}"`];
  };
}

/** What a warning says of an ambiguous address or CIDR. */
export function invalidity(gates: FeatureGates): string {
  return gates.isEnabled('AmbiguousAddressIsInvalid')
    ? 'is invalid'
    : 'will be considered invalid in a future Kubernetes release';
}

/** `IPv4` or `IPv6`, as services name them. */
export function familyOf(address: string): 'IPv4' | 'IPv6' {
  return address.includes(':') && isIPv6(canonicalIp(address) ?? '') ? 'IPv6' : 'IPv4';
}

function familyName(address: string): 'ipv4' | 'ipv6' {
  return isIPv4(address) ? 'ipv4' : 'ipv6';
}

function rangeOf(address: string, length: number): BlockList {
  const range = new BlockList();
  range.addSubnet(address, length, familyName(address));
  return range;
}

/** Ranges that are local to each node, and so cannot hold an endpoint. */
const specialRanges: readonly (readonly [detail: string, ranges: readonly BlockList[]])[] = [
  [
    'may not be in the loopback range (127.0.0.0/8, ::1/128)',
    [rangeOf('127.0.0.0', 8), rangeOf('::1', 128)],
  ],
  [
    'may not be in the link-local range (169.254.0.0/16, fe80::/10)',
    [rangeOf('169.254.0.0', 16), rangeOf('fe80::', 10)],
  ],
  [
    'may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)',
    [rangeOf('224.0.0.0', 24), rangeOf('ff02::', 16)],
  ],
];

const notSpecial = text((written) => {
  const value = canonicalIp(written);
  if (value === undefined) return [];
  if (value === '0.0.0.0' || value === '::') return [`may not be unspecified (${value})`];
  return specialRanges
    .filter(([, ranges]) => ranges.some((range) => range.check(value, familyName(value))))
    .map(([detail]) => detail);
});

/** An address that can be reached from other nodes. */
export const reachableAddress = all(ipAddress, notSpecial);
