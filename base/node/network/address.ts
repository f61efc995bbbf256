/** Parses and formats `host:port` for flags, files and messages. IPv6 hosts are in brackets. */
import { nodeError, systemCode } from '../errors';
import type { KeelsonError } from '../../error';

/** The two parts of an address. */
export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Reads `host:port` or `[v6]:port`; undefined for anything else. */
export function parseAddress(text: string): HostPort | undefined {
  const match = /^(?:\[([0-9A-Fa-f:.%]+)\]|([^\s:[\]]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host === undefined || !(port <= 65_535) ? undefined : { host, port };
}

/** Writes `host:port`, with brackets where the host has colons. */
export function formatAddress(address: HostPort): string {
  return address.host.includes(':')
    ? `[${address.host}]:${address.port}`
    : `${address.host}:${address.port}`;
}

/** A socket's remote address, without the prefix that IPv4 has on a dual-stack listener. */
export function plainIp(ip = '?'): string {
  return ip.replace(/^::ffff:(?=.*\.)/, '');
}

/** Whether `host:port` can be reached only from this machine. */
export function isLoopback(address: string): boolean {
  return /^(127\.[\d.]+|::1|localhost)$/.test(parseAddress(address)?.host ?? '');
}

/** The failure to listen on an address, with a sentence a user can act on. */
export function listenError(address: string, error: unknown): KeelsonError {
  const code = systemCode(error);
  const message = Error.isError(error) ? error.message : String(error);
  if (code === 'EADDRINUSE') {
    return nodeError(
      'NETWORK_ADDRESS_IN_USE',
      `Cannot listen on ${address}: address already in use`,
      { cause: error, details: { address } },
    );
  }
  const why =
    code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND'
      ? 'address not available on this host'
      : code === 'EACCES' && parseAddress(address) !== undefined
        ? 'permission denied (ports below 1024 often need privileges)'
        : message;
  return nodeError('NETWORK_ADDRESS_UNUSABLE', `Cannot listen on ${address}: ${why}`, {
    cause: error,
    details: { address },
  });
}
