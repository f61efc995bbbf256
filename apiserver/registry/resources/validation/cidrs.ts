/** CIDRs, with the messages of k8s apimachinery/util/validation/ip.go. */
import { isIP } from 'node:net';
import { canonicalIp, familyOf, ipAddress } from './addresses';
import { text, untilError, type Check } from './check';
import { parse } from 'ipaddr.js';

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

/** A network of either family, in no ambiguous form. */
export const cidr = text((value) => {
  const parsed = parseCidr(value);
  if (parsed === undefined)
    return ['must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)'];
  if (isIP(value.replace(/\/.*/, '')) === 0 || /\/0\d/.test(value)) {
    return ['must not have leading 0s in IP or prefix length'];
  }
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

/** An IP address in its canonical form. */
export const canonicalAddress = untilError(ipAddress, canonicalForm(canonicalIp));

/** Warns of a valid CIDR that is not in its canonical form. */
export function cidrWarnings(value: string, at: string): readonly string[] {
  const parsed = parseCidr(value);
  if (parsed?.family !== 'IPv6' || parsed.canonical === value) return [];
  const advice = `should be in RFC 5952 canonical format ("${parsed.canonical}")`;
  return [`${at}: IPv6 CIDR value "${value}" ${advice}`];
}

/** Whether a network lies inside another and is smaller. */
export function isStrictSubset(inner: Cidr, outer: Cidr): boolean {
  return (
    inner.family === outer.family &&
    inner.prefixLength > outer.prefixLength &&
    inner.bits.startsWith(outer.bits.slice(0, outer.prefixLength))
  );
}
