/** The URLs at which a member listens, or which it advertises. */
import { CommandError } from '../../base/failure';
import { parseAddress } from '../../base/node';

/** As in etcd, it has a port and no path. */
export interface PortUrl {
  readonly scheme: 'http' | 'https';
  /** `host:port`. */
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

/** The inverse of {@link parseUrl}. */
export function formatUrl({ scheme, address }: PortUrl): string {
  return `${scheme}://${address}`;
}
