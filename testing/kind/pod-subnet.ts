/** Chooses the range of a kind cluster's Pods. Pure. */
import { IPv4 } from 'ipaddr.js';
import type { Section } from '../../setup/kubeconfig/section';
import { RESERVED_POD_SUBNET } from '../../workloads/node-options';

const DEFAULT = '10.244.0.0/16';
/** What Linux does not route or endpoints may not name, and the range of Nodes and the router. */
const UNUSABLE = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', '198.19.0.0/16'];

interface Needs {
  readonly nodeCount: number;
  readonly serviceSubnets: string;
  readonly machineIps?: readonly string[] | undefined;
}

/** The IPv4 range of `podSubnet`, or with a warning the reserved one if that cannot work. */
export function podSubnetOf(
  networking: Section,
  needs: Needs,
  warn: (message: string) => void,
): string {
  const given = networking.text('podSubnet') || DEFAULT;
  const [subnet = ''] = ipv4Ranges(given);
  const problem = subnet === '' ? 'has no IPv4 range' : problemOf(subnet, needs);
  if (problem === undefined) return subnet;
  warn(`networking.podSubnet ${given} ${problem}, so Pods are in ${RESERVED_POD_SUBNET}`);
  return RESERVED_POD_SUBNET;
}

function problemOf(
  subnet: string,
  { nodeCount, serviceSubnets, machineIps }: Needs,
): string | undefined {
  const [address, bits] = IPv4.parseCIDR(subnet);
  const overlap = [...ipv4Ranges(serviceSubnets), ...UNUSABLE].find((each) => {
    const [other, otherBits] = IPv4.parseCIDR(each);
    return address.match(other, Math.min(bits, otherBits));
  });
  if (overlap !== undefined) return `overlaps ${overlap}`;
  if (nodeCount > 2 ** (24 - bits)) return 'lacks a /24 for each Node';
  // The API server never dials a Node's range, so it would not reach a webhook on this machine.
  const ranges = Array.from({ length: nodeCount }, (_, index) => nodeRangeIn(subnet, index));
  const own = machineIps?.find((ip) => ranges.includes(ip.replace(/\d+$/, '0/24')));
  return own && `has this machine's address ${own}`;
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
