/**
 * Verifies a server certificate that has the same subject as its CA. Unless it carries key
 * identifiers, OpenSSL takes it for self-signed and never looks for the CA, whereas Go checks the
 * signature. pepr generates such certificates, as do scripts that reuse one `-subj`.
 */
import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { connect } from 'node:tls';
import type { HttpsRequest } from '../../ports/https-client';
import { openTunnel } from '../network/https-tunnels';

/** The DER of OID 2.5.29.30. The constraints are not evaluated here, so such a CA is not used. */
const NAME_CONSTRAINTS = Buffer.from('0603551d1e', 'hex');

/**
 * Returns the server's certificate as PEM if one of `cas` signed it. Nothing is sent on this
 * connection: the caller opens a verified one, which checks the name, validity and key usage.
 */
export async function fetchSelfIssued(
  request: HttpsRequest,
  cas: readonly X509Certificate[],
): Promise<string | undefined> {
  const { host, port, serverName = host, signal } = request;
  const tunnel = await openTunnel(request);
  const servername = isIP(serverName) === 0 ? serverName : '';
  const socket = connect({ host, port, socket: tunnel, servername, rejectUnauthorized: false });
  try {
    await once(socket, 'secureConnect', { signal });
    const leaf = socket.getPeerX509Certificate();
    const isTrusted = leaf !== undefined && cas.some((ca) => hasSigned(ca, leaf));
    return isTrusted ? leaf.toString() : undefined;
  } finally {
    socket.on('error', () => undefined).destroy();
  }
}

function hasSigned(ca: X509Certificate, leaf: X509Certificate): boolean {
  const nowMs = Date.now();
  return (
    leaf.checkIssued(ca) &&
    ca.ca &&
    ca.validFromDate.getTime() <= nowMs &&
    nowMs <= ca.validToDate.getTime() &&
    !ca.raw.includes(NAME_CONSTRAINTS) &&
    leaf.verify(ca.publicKey)
  );
}
