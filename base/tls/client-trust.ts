/**
 * Closes a TLS server's connections when their client certificate expires, or its CA is removed.
 * TLS verifies a certificate only in the handshake, and a connection can stay open for months.
 */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { onCertificateExpiry } from './connection-expiry';
import { leadsTo, peerChainOf } from './peer-chain';
import { certificatesIn } from './trust-anchors';

export class ClientTrust {
  #authority: string;
  #anchors: readonly X509Certificate[] = [];
  #replacedMs = 0;
  readonly #accepted = new Set<Socket>();
  readonly #verified = new Set<TLSSocket>();
  /** Accepted before a CA was removed: a handshake that ends later still uses the old CAs. */
  #predating = new Set<string>();

  /** `authority` is the server's CA file, as PEM. Other listeners must be added first. */
  constructor(server: Server, authority: string) {
    this.#authority = authority;
    server.on('connection', (socket: Socket) => {
      this.#accepted.add(socket);
      socket.once('close', () => this.#accepted.delete(socket));
    });
    server.on('secureConnection', (socket: TLSSocket) => {
      if (!socket.authorized) return;
      this.#verified.add(socket);
      socket.once('close', () => this.#verified.delete(socket));
      // Connections to a Unix socket have no address that would tell them apart.
      const mayPredate = socket.remoteAddress === undefined && this.#anchors.length > 0;
      if (this.#predating.delete(keyOf(socket)) || mayPredate) this.#verify(socket);
      onCertificateExpiry(socket, () => socket.destroy());
    });
  }

  /** Call this together with `setSecureContext`. */
  replaceAuthority(authority: string, nowMs: number): void {
    const anchors = certificatesIn(authority);
    const isKept = ({ publicKey }: X509Certificate): boolean =>
      anchors.some((ca) => ca.publicKey.equals(publicKey));
    const isNarrower = !certificatesIn(this.#authority).every(isKept);
    this.#authority = authority;
    this.#anchors = anchors;
    this.#replacedMs = nowMs;
    if (!isNarrower) return;
    this.#predating = new Set([...this.#accepted].map(keyOf));
    for (const socket of this.#verified) {
      this.#predating.delete(keyOf(socket));
      this.#verify(socket);
    }
  }

  #verify(socket: TLSSocket): void {
    const chain = peerChainOf(socket);
    // A resumed session counts as authorized even without a certificate.
    if (chain.length > 0 && !leadsTo(chain, this.#anchors, this.#replacedMs)) socket.destroy();
  }
}

/** Identifies a connection. A TLS socket and the TCP socket below it have the same key. */
function keyOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return [localAddress, remoteAddress, remotePort].join();
}
