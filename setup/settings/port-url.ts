/** The URLs at which a member listens, or which it advertises. */
import { CommandError } from '../../base/failure';
import { parseAddress, socketPathOf } from '../../base/node';

/** As in etcd, it has a port and no path. */
export interface PortUrl {
  readonly scheme: 'http' | 'https';
  /** `host:port`, or `unix://PATH` for a Unix socket. */
  readonly address: string;
}

/** Throws a `CommandError` that names `source`, such as a flag. */
export function parseUrl(url: string, source: string): PortUrl {
  const [, scheme = '', address = ''] = /^(https?):\/\/([^/?#@]+)$/i.exec(url.trim()) ?? [];
  if (parseAddress(address) === undefined) {
    throw new CommandError(
      `${source} must have URLs of the form http://host:port or https://host:port, got "${url}".`,
    );
  }
  return { scheme: scheme.toLowerCase() === 'https' ? 'https' : 'http', address };
}

/** Also accepts a Unix socket, as `unix://PATH`, or with TLS as `unixs://PATH`. */
export function parseClientUrl(url: string, source: string): PortUrl {
  const [, tls, path] = /^unix(s?):(?:\/\/|(?=\/))([^?#]*)$/i.exec(url.trim()) ?? [];
  if (path === undefined) return parseUrl(url, source);
  if (path === '') throw new CommandError(`${source} needs the path of a socket, got "${url}".`);
  // Node would take a bare number for a port.
  const file = Number.isNaN(Number(path)) ? path : `./${path}`;
  return { scheme: tls === '' ? 'http' : 'https', address: `unix://${file}` };
}

/** The inverse of {@link parseUrl} and {@link parseClientUrl}. */
export function formatUrl({ scheme, address }: PortUrl): string {
  const path = socketPathOf(address);
  if (path === undefined) return `${scheme}://${address}`;
  return `${scheme === 'https' ? 'unixs' : 'unix'}://${path}`;
}
