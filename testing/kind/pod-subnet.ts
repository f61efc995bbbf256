/** Chooses the range of a kind cluster's Pods. Pure. */
import { IPv4 } from 'ipaddr.js';
import type { Section } from '../../runtime/client/control/kubeconfig/section';
import { RESERVED_POD_SUBNET } from '../../workloads/node-options';

const DEFAULT = '10.244.0.0/16';
/** What Linux does not route or endpoints may not name, and the range of Nodes and the router. */
const UNUSABLE = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', '198.19.0.0/16'];

/** The IPv4 range of `podSubnet`, or with a warning the reserved one if that cannot work. */
export function podSubnetOf(
  networking: Section,
  { nodeCount, serviceSubnets }: { readonly nodeCount: number; readonly serviceSubnets: string },
  warn: (message: string) => void,
): string {
  const [subnet] = ipv4Ranges(networking.text('podSubnet') || DEFAULT);
  if (subnet === undefined)
    throw networking.error('podSubnet', `must have an IPv4 range, such as ${DEFAULT}`);
  const [address, bits] = IPv4.parseCIDR(subnet);
  const overlap = [...ipv4Ranges(serviceSubnets), ...UNUSABLE].find((each) => {
    const [other, otherBits] = IPv4.parseCIDR(each);
    return address.match(other, Math.min(bits, otherBits));
  });
  if (overlap === undefined && nodeCount <= 2 ** (24 - bits)) return subnet;
  const problem = overlap === undefined ? 'lacks a /24 for each Node' : `overlaps ${overlap}`;
  warn(`networking.podSubnet ${subnet} ${problem}, so Pods are in ${RESERVED_POD_SUBNET}`);
  return RESERVED_POD_SUBNET;
}

/** The /24 with this index in `subnet`. */
export function nodeRangeIn(subnet: string, index: number): string {
  const start = Buffer.from(IPv4.networkAddressFromCIDR(subnet).octets);
  start.writeUInt32BE(start.readUInt32BE() + index * 256);
  return `${start.join('.')}/24`;
}

function ipv4Ranges(list: string): readonly string[] {
  return list.split(/\s*,\s*/).filter((each) => IPv4.isValidCIDRFourPartDecimal(each));
}
