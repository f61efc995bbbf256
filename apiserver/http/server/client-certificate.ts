/** The client's certificate as the authenticators need it (K67); TLS has verified its chain. */
import type { VerifiedCertificate } from '../../machinery/api-handler';

/** What of a TLS socket is asked; node's own type would be an import of `node:tls`. */
export interface CertifiedSocket {
  /** Whether the chain of the peer's certificate leads to the clients' CA. */
  readonly authorized: boolean;
  readonly remoteAddress?: string | undefined;
  getPeerCertificate(): {
    readonly subject?: { readonly CN?: string | string[]; readonly O?: string | string[] };
  };
}

/** Who is at the other end of a connection, as far as TLS knows. */
export interface Peer {
  /** CN and every O of its verified certificate; undefined if there is none. */
  readonly certificate: VerifiedCertificate | undefined;
  /** Whether it presented one whose chain does not lead to the clients' CA. */
  readonly isCertificateWrong: boolean;
  readonly address: string;
}

const peers = new WeakMap<object, Peer>();

/** The peer of a connection. The handshake has decided who that is, so it is asked once. */
export function peerOf(connection: object, socketOf: () => CertifiedSocket): Peer {
  const known = peers.get(connection);
  if (known !== undefined) return known;
  const socket = socketOf();
  const { subject } = socket.getPeerCertificate();
  const peer = {
    certificate:
      !socket.authorized || subject === undefined
        ? undefined
        : { commonName: listOf(subject.CN)[0] ?? '', organizations: listOf(subject.O) },
    isCertificateWrong: !socket.authorized && subject !== undefined,
    address: socket.remoteAddress ?? '',
  };
  peers.set(connection, peer);
  return peer;
}

/** node gives one value as a text and several as a list. */
function listOf(value: string | string[] | undefined): readonly string[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? value : [value];
}
