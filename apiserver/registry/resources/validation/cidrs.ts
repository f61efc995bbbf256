/** CIDRs, with the messages of k8s apimachinery/util/validation/ip.go. */
import { isIP } from 'node:net';
import type { FeatureGates } from '../../../features';
import { canonicalIp, familyOf, invalidity, ipAddress, type TextWarnings } from './addresses';
import { text, untilError, type Check } from './check';
import { fromByteArray, parse } from 'ipaddr.js';

/** A CIDR as Go's lenient parser reads it. */
export interface Cidr {
  readonly canonical: string;
  readonly family: 'IPv4' | 'IPv6';
  /** The address as a string of binary digits. */
  readonly bits: string;
  readonly prefixLength: number;
}

const MAPPED_PREFIX_LENGTH = 96;

/** Parses a CIDR; undefined if it is invalid. */
export function parseCidr(value: string): Cidr | undefined {
  const [, written = '', length = ''] = /^([^/]+)\/(\d+)$/.exec(value) ?? [];
  const address = canonicalIp(written);
  if (address === undefined) return undefined;
  const family = familyOf(address);
  const isMapped = family === 'IPv4' && written.includes(':');
  const prefixLength = Number(length) - (isMapped ? MAPPED_PREFIX_LENGTH : 0);
  const bits = bitsOf(address);
  if (prefixLength > bits.length) return undefined;
  return { canonical: `${address}/${prefixLength}`, family, bits, prefixLength };
}

function bitsOf(address: string): string {
  const bytes = parse(address).toByteArray();
  return bytes.map((byte) => byte.toString(2).padStart(8, '0')).join('');
}

/** Whether a valid CIDR has leading zeros in its address or its prefix length. */
function hasLeadingZeros(value: string): boolean {
  return isIP(value.replace(/\/.*/, '')) === 0 || /\/0\d/.test(value);
}

/** The CIDR without the bits beyond its prefix. */
function networkOf({ bits, prefixLength }: Cidr): string {
  const masked = bits.slice(0, prefixLength).padEnd(bits.length, '0');
  const bytes = (masked.match(/.{8}/g) ?? []).map((byte) => parseInt(byte, 2));
  return `${canonicalIp(fromByteArray(bytes).toString()) ?? ''}/${prefixLength}`;
}

/** A network of either family, in no ambiguous form. */
export const cidr = text((value) => {
  const parsed = parseCidr(value);
  if (parsed === undefined)
    return ['must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)'];
  if (hasLeadingZeros(value)) return ['must not have leading 0s in IP or prefix length'];
  if (parsed.family === 'IPv4' && value.includes(':'))
    return ['must not have an IPv4-mapped IPv6 address'];
  return parsed.bits.includes('1', parsed.prefixLength)
    ? ['must not have bits set beyond the prefix length']
    : [];
});

function canonicalForm(canonicalOf: (value: string) => string | undefined): Check {
  return text((value) => {
    const canonical = canonicalOf(value) ?? value;
    return canonical === value ? [] : [`must be in canonical form ("${canonical}")`];
  });
}

/** Newer fields take the canonical form only. */
export const canonicalCidr = untilError(
  cidr,
  canonicalForm((value) => parseCidr(value)?.canonical),
);

export const canonicalAddress = untilError(ipAddress, canonicalForm(canonicalIp));

/** Warns of a valid CIDR that is not in its canonical form. */
export function cidrWarningsFor(gates: FeatureGates): TextWarnings {
  return (value, at) => {
    const parsed = parseCidr(value);
    if (parsed === undefined || !gates.isEnabled('AddressWarnings')) return [];
    const { canonical, bits, family } = parsed;
    const network = networkOf(parsed);
    const warnings: string[] = [];
    if (network !== canonical) {
      const single = canonical.replace(/\d+$/, String(bits.length));
      const advice = `(should be "${network}" or "${single}"?)`;
      warnings.push(`${at}: CIDR value "${value}" is ambiguous in this context ${advice}`);
    }
    if (hasLeadingZeros(value) || (family === 'IPv4' && value.includes(':'))) {
      warnings.push(
        `${at}: non-standard CIDR value "${value}" ${invalidity(gates)}: use "${network}"`,
      );
    }
    if (warnings.length > 0 || canonical === value) return warnings;
    return [
      `${at}: IPv6 CIDR value "${value}" should be in RFC 5952 canonical format ("${canonical}")`,
    ];
  };
}

/** Whether a network lies inside another and is smaller. */
export function isStrictSubset(inner: Cidr, outer: Cidr): boolean {
  return (
    inner.family === outer.family &&
    inner.prefixLength > outer.prefixLength &&
    inner.bits.startsWith(outer.bits.slice(0, outer.prefixLength))
  );
}
