/** Chooses the address that an API server publishes to the cluster. */
import { lookup } from 'node:dns/promises';
import { isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { formatAddress, parseAddress, type HostPort } from '../../base/node';

/**
 * Endpoints hold IP addresses, so a host name is resolved. If `advertise` resolves to nothing that
 * others can reach, as a machine's own name often does, the listen address is used.
 */
export async function resolveAdvertised(
  listen: string,
  advertise = listen,
): Promise<HostPort | undefined> {
  for (const candidate of new Set([advertise, listen])) {
    const { host, port } = parseAddress(candidate) as HostPort;
    const resolved = await lookup(host).catch(() => undefined);
    if (resolved === undefined) continue;
    const found = advertisedAddress(
      formatAddress({ host: resolved.address, port }),
      networkInterfaces(),
    );
    if (found !== undefined) return found;
  }
  return undefined;
}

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
