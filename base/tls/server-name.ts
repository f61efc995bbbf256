/** Verifies a server under another name than the address that is dialled. */
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';

/** The options for that. TLS sends no IP address as the server's name, so one is only checked. */
export function verifiedAs(
  name: string,
  check: typeof checkServerIdentity = checkServerIdentity,
): Pick<ConnectionOptions, 'servername' | 'checkServerIdentity'> {
  return {
    servername: isIP(name) === 0 ? name : '',
    checkServerIdentity: (_dialled, shown) => check(name, shown),
  };
}
