/** Verifies a server under another name than the address that is dialled. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { checkServerIdentity, type ConnectionOptions, type PeerCertificate } from 'node:tls';

/** A cluster's name ends in its ID, which can consist of decimal digits alone. */
const ENDS_IN_NUMBER = /^[a-z][a-z0-9.-]*\.\d+$/;

/** Like Node's check, which takes a name that ends in a number for an invalid IP address. */
export function checkServerName(name: string, shown: PeerCertificate): Error | undefined {
  const exactly = { subject: 'never', wildcards: false } as const;
  const isListed =
    ENDS_IN_NUMBER.test(name) &&
    new X509Certificate(shown.raw).checkHost(name, exactly) !== undefined;
  return isListed ? undefined : checkServerIdentity(name, shown);
}

/** The options for that. TLS sends no IP address as the server's name, so one is only checked. */
export function verifiedAs(
  name: string,
  check: typeof checkServerIdentity = checkServerName,
): Pick<ConnectionOptions, 'servername' | 'checkServerIdentity'> {
  return {
    servername: isIP(name) === 0 ? name : '',
    checkServerIdentity: (_dialled, shown) => check(name, shown),
  };
}
