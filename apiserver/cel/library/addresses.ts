/**
 * Addresses and networks (k8s: apiserver/pkg/cel/library/{ip,cidr}.go). Ambiguous forms are
 * rejected: IPv4-mapped IPv6 addresses, zones and leading zeros.
 */
import { isIpv6 } from '../../machinery/addresses';
import { EvaluationError, type Address, type Library, type Network } from '../values';

const lengths = { 4: 32, 6: 128 } as const;

function parseIpv4(text: string): bigint | undefined {
  const parts = text.split('.');
  const isNumber = (part: string): boolean =>
    /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) <= 255;
  if (parts.length !== 4 || !parts.every(isNumber)) return undefined;
  return parts.reduce((bits, part) => (bits << 8n) | BigInt(part), 0n);
}

/** Eight groups; a last part in the form of IPv4 makes two of them. */
function parseIpv6(text: string): bigint | undefined {
  if (!isIpv6(text)) return undefined;
  const last = text.slice(text.lastIndexOf(':') + 1);
  const ending = last.includes('.') ? parseIpv4(last) : undefined;
  if (last.includes('.') && ending === undefined) return undefined;
  const plain =
    ending === undefined
      ? text
      : `${text.slice(0, -last.length)}${(ending >> 16n).toString(16)}:${(ending & 0xffffn).toString(16)}`;
  const halves = plain.split('::').map((half) => (half === '' ? [] : half.split(':')));
  const [head = [], tail = []] = halves;
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  const groups = [...head, ...zeros, ...tail];
  return groups.reduce((bits, group) => (bits << 16n) | BigInt(`0x${group}`), 0n);
}

/** Returns the address, or an error message. */
function parseAddress(text: string): Address | string {
  const family = text.includes(':') ? 6 : 4;
  const bits = family === 4 ? parseIpv4(text) : parseIpv6(text);
  const shown = JSON.stringify(text);
  if (bits === undefined) return `IP Address ${shown} parse error during conversion from string`;
  if (family === 6 && bits >> 32n === 0xffffn) {
    return `IPv4-mapped IPv6 address ${shown} is not allowed`;
  }
  return addressOf(family, bits);
}

function addressOf(family: 4 | 6, bits: bigint): Address {
  return { kind: 'ip', family, bits, text: family === 4 ? ipv4Text(bits) : ipv6Text(bits) };
}

function ipv4Text(bits: bigint): string {
  return [24n, 16n, 8n, 0n].map((shift) => String((bits >> shift) & 0xffn)).join('.');
}

/** The first of the longest runs of zeros is left out, if it has two groups at least. */
function ipv6Text(bits: bigint): string {
  const groups = Array.from({ length: 8 }, (_, i) =>
    ((bits >> BigInt(16 * (7 - i))) & 0xffffn).toString(16),
  );
  const text = groups.join(':');
  const runs = [...text.matchAll(/(?<![^:])0(:0)+(?![^:])/g)].map((match) => match[0]);
  const longest = runs.reduce((best, each) => (each.length > best.length ? each : best), '');
  if (longest === '') return text;
  const at = text.search(new RegExp(`(?<![^:])${longest}(?![^:])`));
  const head = text.slice(0, at);
  const tail = text.slice(at + longest.length);
  return `${head.replace(/:$/, '')}::${tail.replace(/^:/, '')}`;
}

function parseNetwork(text: string): Network | string {
  const [, start = '', digits] = /^([^/]*)\/(0|[1-9]\d{0,2})$/.exec(text) ?? [];
  const address = parseAddress(start);
  const problem = `network address parse error during conversion from string: ${JSON.stringify(text)}`;
  if (digits === undefined || typeof address === 'string') return problem;
  const length = Number(digits);
  return length > lengths[address.family] ? problem : networkOf(address, length);
}

function networkOf(address: Address, length: number): Network {
  return { kind: 'cidr', address, length, text: `${address.text}/${String(length)}` };
}

function orFail<T extends Address | Network>(parsed: T | string): T {
  if (typeof parsed === 'string') throw new EvaluationError(parsed);
  return parsed;
}

const addressFrom = (text: string): Address => orFail(parseAddress(text));
const networkFrom = (text: string): Network => orFail(parseNetwork(text));

/** The bits that all addresses of a network have. */
function prefixOf({ family, bits }: Address, length: number): bigint {
  return bits >> BigInt(lengths[family] - length);
}

function hasAddress({ address, length }: Network, other: Address): boolean {
  return address.family === other.family && prefixOf(address, length) === prefixOf(other, length);
}

function hasNetwork(network: Network, other: Network): boolean {
  return network.length <= other.length && hasAddress(network, other.address);
}

function masked({ address, length }: Network): Network {
  const rest = BigInt(lengths[address.family] - length);
  return networkOf(addressOf(address.family, (address.bits >> rest) << rest), length);
}

/** Whether an address is in one of these networks. */
function isIn(...networks: readonly string[]): (address: Address) => boolean {
  const parsed = networks.map(networkFrom);
  return (address) => parsed.some((network) => hasAddress(network, address));
}

const isUnspecified = isIn('0.0.0.0/32', '::/128');
const isLoopback = isIn('127.0.0.0/8', '::1/128');
const isLinkLocalUnicast = isIn('169.254.0.0/16', 'fe80::/10');
const isMulticast = isIn('224.0.0.0/4', 'ff00::/8');
const isBroadcast = isIn('255.255.255.255/32');
/** Whether an address is link-local multicast. IPv6's flags between `ff` and scope are ignored. */
function isLinkLocalMulticast({ family, bits }: Address): boolean {
  return family === 4 ? bits >> 8n === 0xe00000n : ((bits >> 112n) & 0xff0fn) === 0xff02n;
}

const notGlobal = [isUnspecified, isLoopback, isLinkLocalUnicast, isMulticast, isBroadcast];

/** `ip`, `cidr` and their related functions and methods. */
export const addressFunctions: Library = {
  'ip(string): ip': addressFrom,
  'isIP(string): bool': (text: string) => typeof parseAddress(text) !== 'string',
  'ip::isCanonical(string): bool': (text: string) => addressFrom(text).text === text,
  'string(ip): string': ({ text }: Address) => text,
  'ip.family(): int': ({ family }: Address) => BigInt(family),
  'ip.isUnspecified(): bool': isUnspecified,
  'ip.isLoopback(): bool': isLoopback,
  'ip.isLinkLocalMulticast(): bool': isLinkLocalMulticast,
  'ip.isLinkLocalUnicast(): bool': isLinkLocalUnicast,
  'ip.isGlobalUnicast(): bool': (address: Address) => !notGlobal.some((isSo) => isSo(address)),
  'cidr(string): cidr': networkFrom,
  'isCIDR(string): bool': (text: string) => typeof parseNetwork(text) !== 'string',
  'string(cidr): string': ({ text }: Network) => text,
  'cidr.containsIP(string): bool': (network: Network, text: string) =>
    hasAddress(network, addressFrom(text)),
  'cidr.containsIP(ip): bool': hasAddress,
  'cidr.containsCIDR(string): bool': (network: Network, text: string) =>
    hasNetwork(network, networkFrom(text)),
  'cidr.containsCIDR(cidr): bool': hasNetwork,
  'cidr.ip(): ip': ({ address }: Network) => address,
  'cidr.isMask(): bool': (network: Network) =>
    masked(network).address.bits === network.address.bits,
  'cidr.masked(): cidr': masked,
  'cidr.prefixLength(): int': ({ length }: Network) => BigInt(length),
};
