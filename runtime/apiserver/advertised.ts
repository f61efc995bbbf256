/** Under which address an API server tells the cluster of itself. */
import { isIPv6 } from 'node:net';
import type { networkInterfaces } from 'node:os';
import { parseAddress, type HostPort } from '../../base/node';

/**
 * The address of a listener as others see it; one that listens everywhere has that of the first
 * interface of its family. Undefined for one that only this machine reaches: Kubernetes allows no
 * such address in endpoints, since it means something else on each machine.
 */
export function advertisedAddress(
  address: string,
  interfaces: ReturnType<typeof networkInterfaces>,
): HostPort | undefined {
  const { host, port } = parseAddress(address) as HostPort;
  if (/^127\.|^::1$|^localhost$/.test(host)) return undefined;
  if (host !== '0.0.0.0' && host !== '::') return { host, port };
  const family = isIPv6(host) ? 'IPv6' : 'IPv4';
  const outside = Object.values(interfaces)
    .flatMap((each) => each ?? [])
    .find((each) => !each.internal && each.family === family);
  return outside === undefined ? undefined : { host: outside.address, port };
}
