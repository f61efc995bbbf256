/** The client's certificate as the authenticators need it (K67); TLS has verified its chain. */
import { bearerToken } from '../../auth';
import type { ApiRequest, VerifiedCertificate } from '../../machinery/api-handler';

/** The part of a TLS socket that is used here, declared to avoid importing `node:tls`. */
export interface CertifiedSocket {
  /** Whether the chain of the peer's certificate leads to the clients' CA. */
  readonly authorized: boolean;
  readonly remoteAddress?: string | undefined;
  /** Null once the socket is destroyed, which may precede its first request's turn. */
  getPeerCertificate(): {
    readonly valid_to?: string;
    readonly subject?: { readonly CN?: string | string[]; readonly O?: string | string[] };
  } | null;
}

/** The identity of a connection's peer, from its TLS handshake. */
export interface Peer {
  /** The last CN, as in Go, and every O of its verified certificate; undefined if there is none. */
  readonly certificate: VerifiedCertificate | undefined;
  /** Whether it presented one that has expired or does not lead to the clients' CA. */
  readonly isCertificateWrong: boolean;
  readonly address: string;
}

/** Returns the peer at the time of a request: a connection can outlive its certificate. */
export type PeerAt = (nowMs: number) => Peer;

const peers = new WeakMap<CertifiedSocket, PeerAt>();

/** The peer of an open connection. Its certificate is read once. */
export function peerOf(socket: CertifiedSocket): PeerAt {
  const known = peers.get(socket);
  if (known !== undefined) return known;
  const { peer, expiresMs } = readHandshake(socket);
  const expired = { ...peer, certificate: undefined, isCertificateWrong: true };
  const peerAt: PeerAt = (nowMs) => (nowMs > expiresMs ? expired : peer);
  peers.set(socket, peerAt);
  return peerAt;
}

/** Whether an invalid certificate is the only credential. With a token, the token decides. */
export function hasOnlyInvalidCertificate(peer: Peer, request: ApiRequest): boolean {
  return peer.isCertificateWrong && bearerToken(request) === undefined;
}

function readHandshake(socket: CertifiedSocket): { peer: Peer; expiresMs: number } {
  const shown = socket.getPeerCertificate();
  const { subject, valid_to: validTo } = shown ?? {};
  const peer = {
    certificate:
      !socket.authorized || subject === undefined
        ? undefined
        : { commonName: listOf(subject.CN).at(-1) ?? '', organizations: listOf(subject.O) },
    isCertificateWrong: shown === null || (!socket.authorized && subject !== undefined),
    address: socket.remoteAddress ?? '',
  };
  // eslint-disable-next-line no-restricted-globals -- parses a date, reads no clock
  return { peer, expiresMs: validTo === undefined ? Infinity : Date.parse(validTo) };
}

/** Node returns one value as a string and several as an array. */
function listOf(value: string | string[] | undefined): readonly string[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? value : [value];
}
