/** Who a client is by the certificate that it proved to have. */
import type { Socket } from 'node:net';

/** What a socket with TLS has more. */
interface SecureSocket {
  /** Null once the socket is destroyed: calls may end later. */
  getPeerCertificate(): {
    readonly subject?: { readonly CN?: string | readonly string[] };
  } | null;
}

/** The last common name, as in Go; undefined without TLS, or where no certificate was asked for. */
export function certifiedNameOf(socket: Socket | undefined): string | undefined {
  if (socket === undefined || !('getPeerCertificate' in socket)) return undefined;
  const name = (socket as unknown as SecureSocket).getPeerCertificate()?.subject?.CN;
  return typeof name === 'string' ? name : name?.at(-1);
}
