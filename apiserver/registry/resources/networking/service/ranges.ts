/**
 * The ranges that Services get their cluster IPs and node ports from. The lower end of each is
 * allocated last, so that users can pick fixed values there (k8s: KEP-3070).
 */
import { fromByteArray, IPv4, IPv6, parse, parseCIDR } from 'ipaddr.js';
import type { Random } from '../../../../../base/ports/random';

/** Allocatable values, by number. */
export interface ServiceRange {
  /** The lowest value that may be requested. */
  readonly lowest: number;
  /** The first value above the low band, which is allocated last. */
  readonly first: number;
  readonly last: number;
  nameOf(number: number): string;
}

/** The addresses of one CIDR, numbered from its network address. */
export interface AddressRange extends ServiceRange {
  readonly family: 'IPv4' | 'IPv6';
  /** In canonical form. */
  readonly cidr: string;
  contains(address: string): boolean;
}

/** The primary range, then that of the other family in a dual-stack cluster. */
export type ClusterIpRanges = readonly [AddressRange, ...AddressRange[]];

/** Parses `FIRST-LAST`, `FIRST+MORE` or one port. Throws a `RangeError`. */
export function parseNodePortRange(text = '30000-32767'): ServiceRange {
  const [, start, sign, end = start] = /^(\d+)(?:([-+])(\d+))?$/.exec(text.trim()) ?? [];
  const lowest = Number(start);
  const last = Number(end) + (sign === '+' ? lowest : 0);
  if (!(lowest <= last && last >= 1 && last <= 65_535)) {
    throw new RangeError(
      `Service node port range ${JSON.stringify(text)} is not a range of ports such as 30000-32767.`,
    );
  }
  const size = last - lowest + 1;
  const reserved = size <= 16 ? 0 : Math.min(Math.max(16, Math.floor(size / 32)), 128);
  // A node port of 0 stands for none.
  return {
    lowest: Math.max(lowest, 1),
    first: Math.max(lowest + reserved, 1),
    last,
    nameOf: String,
  };
}

/** kubeadm's default. */
const DEFAULT_CIDR = '10.96.0.0/12';
/** Random allocation uses at most this many addresses; the rest can only be requested. */
const DRAWN_MAX = 2 ** 24;

/** Parses one CIDR, or one of each family with a comma between. Throws a `RangeError`. */
export function parseClusterIpRanges(text = DEFAULT_CIDR): ClusterIpRanges {
  const [first = '', ...rest] = text.split(',').map((cidr) => cidr.trim());
  const ranges = [addressRange(first), ...rest.map(addressRange)] as const;
  if (new Set(ranges.map(({ family }) => family)).size === ranges.length) return ranges;
  throw invalidRange(text, 'has more than one CIDR of an IP family');
}

function addressRange(cidr: string): AddressRange {
  const family = cidr.includes(':') ? 'IPv6' : 'IPv4';
  if (!(family === 'IPv6' ? IPv6.isValidCIDR(cidr) : IPv4.isValidCIDRFourPartDecimal(cidr))) {
    throw invalidRange(cidr, 'is not a CIDR such as 10.0.0.0/24 or fd00::/108');
  }
  const [base, prefixLength] = parseCIDR(cidr);
  const byteCount = base.toByteArray().length;
  const size = 1n << BigInt(8 * byteCount - prefixLength);
  if (size < 8n) throw invalidRange(cidr, 'has fewer than 8 addresses');
  const network = (bitsOf(base) / size) * size;
  // The last IPv4 address is for broadcasts.
  const last = size - (family === 'IPv4' ? 2n : 1n);
  const reserved = size <= 16n ? 0 : Math.min(Math.max(16, Number(size / 16n)), 256);
  const nameOf = (number: number): string => {
    const hex = (network + BigInt(number)).toString(16).padStart(2 * byteCount, '0');
    return fromByteArray([...Buffer.from(hex, 'hex')]).toString();
  };
  return {
    family,
    cidr: `${nameOf(0)}/${prefixLength}`,
    lowest: 1,
    first: reserved + 1,
    last: Math.min(Number(last), DRAWN_MAX),
    nameOf,
    contains(text) {
      const address = parse(text);
      const offset = bitsOf(address) - network;
      return address.kind() === base.kind() && offset >= 1n && offset <= last;
    },
  };
}

function bitsOf(address: IPv4 | IPv6): bigint {
  return BigInt(`0x${Buffer.from(address.toByteArray()).toString('hex')}`);
}

function invalidRange(text: string, problem: string): RangeError {
  return new RangeError(`Service cluster IP range ${JSON.stringify(text)} ${problem}.`);
}

/** Yields all values of a range, starting at a random one and ending with the reserved band. */
export function* inDrawnOrder(range: ServiceRange, random: Random): Generator<string> {
  const size = range.last - range.first + 1;
  const start = random.below(size);
  for (let i = 0; i < size; i++) yield range.nameOf(range.first + ((start + i) % size));
  for (let number = range.lowest; number < range.first; number++) yield range.nameOf(number);
}
