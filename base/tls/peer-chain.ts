/** Verifies the peer of an open connection again, after the trusted CAs have changed. */
import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { validityOf } from './validity';

/** DER certificates: the peer's own, then its issuers. Empty if it presented none. */
export type PeerChain = readonly Buffer[];

/** On a client's socket, call this before `getPeerX509Certificate`, which consumes the chain. */
export function peerChainOf(socket: TLSSocket): PeerChain {
  return chainOf(socket.getPeerCertificate(true));
}

/**
 * Follows a certificate's issuers. `shown` is null on a destroyed socket, and empty without one.
 */
export function chainOf(shown: Partial<DetailedPeerCertificate> | null | undefined): PeerChain {
  const chain: Buffer[] = [];
  let link = shown;
  // A root is its own issuer.
  while (link?.raw !== undefined && !chain.includes(link.raw)) {
    chain.push(link.raw);
    link = link.issuerCertificate;
  }
  return chain;
}

/**
 * Checks each signature: the peer supplies the chain, and Node links it by names alone. With
 * `nowMs`, the chain ends at an expired issuer.
 */
export function leadsTo(chain: PeerChain, anchors: readonly X509Certificate[], nowMs = 0): boolean {
  const links = chain.map((der) => new X509Certificate(der));
  for (const [index, link] of links.entries()) {
    if (anchors.some((ca) => ca.raw.equals(link.raw) || hasSigned(ca, link))) return true;
    const issuer = links[index + 1];
    if (issuer === undefined || !hasSigned(issuer, link)) return false;
    if (validityOf(issuer).notAfterMs < nowMs) return false;
  }
  return false;
}

function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return issuer.ca && certificate.verify(issuer.publicKey);
}
