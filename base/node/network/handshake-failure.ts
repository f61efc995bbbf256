/** Says why a TLS handshake failed, at either end. */
import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { plainIp } from './address';

const UNTRUSTED = 'the certificate is not from a trusted CA';
const NOT_TLS = 'the client does not use TLS';

/** By the code of Node.js. */
const REASONS: Readonly<Record<string, string>> = {
  INVALID_PURPOSE:
    'the certificate does not permit client use: reissue it with keyUsage=digitalSignature, ' +
    'extendedKeyUsage=clientAuth and no nsCertType',
  DEPTH_ZERO_SELF_SIGNED_CERT:
    "the certificate is self-signed, or has its CA's subject and no key identifiers",
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  CERT_HAS_EXPIRED: 'the certificate or its CA has expired',
  ERR_SSL_HTTP_REQUEST: NOT_TLS,
  ERR_SSL_WRONG_VERSION_NUMBER: NOT_TLS,
  ECONNRESET: 'the client closed the connection during the handshake',
};

type TlsError = NodeJS.ErrnoException & { readonly reason?: string };

/** Whether a dial has failed because the listener's certificate is from an unknown CA. */
export function isUntrusted(error: TlsError): boolean {
  return REASONS[error.code ?? ''] === UNTRUSTED;
}

/** Reports each connection that ends before the server's `secureConnection`. */
export function onHandshakeFailure(
  server: Server,
  report: (ip: string, reason: string) => void,
): void {
  // Node destroys a socket with a bad certificate before it reports it, and the address with it.
  const ips = new WeakMap<Socket, string>();
  server.on('connection', (socket: Socket) => ips.set(socket, plainIp(socket.remoteAddress)));
  server.on('tlsClientError', (error: TlsError, socket: TLSSocket & { _parent?: Socket }) => {
    // A code, whatever its declared type. The error is then a mere reset.
    const unverified = socket.authorizationError as unknown as string | null;
    const known = REASONS[unverified ?? error.code ?? ''];
    const ip = ips.get(socket._parent ?? socket) ?? '?';
    report(ip, known ?? unverified ?? error.reason ?? error.message);
  });
}

/** Reports the failure of a dial that has reached its server, until the handshake ends. */
export function onDialFailure(socket: Socket, report: (reason: string) => void): void {
  const onError = (error: TlsError): void => report(error.reason ?? error.message);
  socket.once('connect', () => socket.once('error', onError));
  socket.once('secureConnect', () => socket.off('error', onError));
}
