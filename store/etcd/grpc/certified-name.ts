/** Identifies a client by its TLS certificate. */
import type { Socket } from 'node:net';

/** The part of `TLSSocket` that is needed here. */
interface SecureSocket {
  /** Null once the socket is destroyed: calls may end later. */
  getPeerCertificate(): {
    readonly subject?: { readonly CN?: string | readonly string[] };
  } | null;
}

/** The last common name, as in Go; undefined without TLS or without a client certificate. */
export function certifiedNameOf(socket: Socket | undefined): string | undefined {
  if (socket === undefined || !('getPeerCertificate' in socket)) return undefined;
  const name = (socket as unknown as SecureSocket).getPeerCertificate()?.subject?.CN;
  return typeof name === 'string' ? name : name?.at(-1);
}
