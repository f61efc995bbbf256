/**
 * The address ranges of simulated workloads. No process listens there, and a connection would leave
 * the machine by its default route. The ranges are reserved (RFC 2544, RFC 5737) and fixed, so the
 * rule also holds for objects that remain after the simulation was turned off.
 */
import { IPv4, IPv6, isValid, parse, parseCIDR } from 'ipaddr.js';

/** With the value `true`, marks a Node whose kubelet is simulated. */
export const SIMULATED_LABEL = 'keelson.dev/simulated';

/** The first three bytes of the addresses of LoadBalancer Services and Ingresses. */
export const LOAD_BALANCER_NETWORK = '203.0.113';

const RANGES = [
  { holder: 'Pod', range: parseCIDR('198.18.0.0/16') },
  { holder: 'Node', range: parseCIDR('198.19.0.0/17') },
  { holder: 'load balancer', range: parseCIDR(`${LOAD_BALANCER_NETWORK}.0/24`) },
];

/** The usual form of an IP address in any notation that a socket accepts; undefined for a name. */
export function canonicalAddress(host: string): string | undefined {
  return addressOf(host)?.toString();
}

/** What kind of simulated thing an address belongs to; undefined if it may be real. */
export function simulatedHolder(
  host: string,
  podCidrs: readonly string[] = [],
): string | undefined {
  const address = addressOf(host);
  if (!(address instanceof IPv4)) return undefined;
  if (podCidrs.some((cidr) => address.match(parseCIDR(cidr)))) return 'Pod';
  return RANGES.find(({ range }) => address.match(range))?.holder;
}

function addressOf(host: string): IPv4 | IPv6 | undefined {
  const address = isValid(host) ? parse(host) : undefined;
  return address instanceof IPv6 && address.isIPv4MappedAddress()
    ? address.toIPv4Address()
    : address;
}
