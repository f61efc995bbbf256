/** What the port and certificate of an accepted link allow it to be. */
import type { Link } from '../../../base/ports/network';
import type { MemberList } from '../../membership';
import type { CertificateRule } from '../access/identity';
import type { ClientBody } from '../messages';

/** A link on a plaintext port that peers and clients share may be either. */
export interface LinkOrigin {
  readonly mayBePeer: boolean;
  /** The link's certificate proves that the other end is a peer. */
  readonly isCertifiedPeer?: boolean;
  /** Others than peers can get such a certificate, so it does not stand in for a user. */
  readonly isPeerCaShared?: boolean;
  /** The DNS names in a certificate that the cluster's own CA has issued to a peer. */
  readonly peerNames?: readonly string[];
  readonly mayBeClient: boolean;
  readonly scheme: 'http' | 'https';
  /** What its certificate stands for. */
  readonly holder?: ReturnType<CertificateRule>;
}

/** Classifies an accepted link. */
export type OriginOf = (link: Link) => LinkOrigin;

/** For a network without TLS or separate ports. */
export const ANY_ORIGIN: LinkOrigin = { mayBePeer: true, mayBeClient: true, scheme: 'http' };

/** For a TLS port that peers and clients share. Only members' certificates have `peerName`. */
export function sharedTlsOrigin(link: Link, peerName: string, rule: CertificateRule): LinkOrigin {
  const { commonName, peerNames: dnsNames } = link;
  const mayBePeer = dnsNames.some((name) => name.toLowerCase() === peerName);
  const holder = rule({ commonName, dnsNames });
  const peer = { mayBePeer, isCertifiedPeer: mayBePeer, peerNames: mayBePeer ? dnsNames : [] };
  return { holder, ...peer, mayBeClient: true, scheme: 'https' };
}

/** Puts the client URLs first that this client can dial: it uses TLS for all members or none. */
export function forScheme(list: MemberList, { scheme }: LinkOrigin): MemberList {
  const rank = (url: string): number => (url.startsWith(`${scheme}:`) ? 0 : 1);
  const members = list.members.map((member) =>
    member.clientUrls === undefined
      ? member
      : { ...member, clientUrls: [...member.clientUrls].sort((a, b) => rank(a) - rank(b)) },
  );
  return { ...list, members };
}

/** What members ask each other besides Raft: forwarded calls, how to join, and the state. */
export function isPeerCall(body: ClientBody): boolean {
  switch (body.kind) {
    case 'keepAliveLease':
    case 'leaseTimeToLive':
    case 'leaseList':
      return body.atLeader;
    case 'openSnapshot':
      return body.withSessions === true;
    case 'readSnapshot':
    case 'currentRevision':
    case 'status':
    case 'memberList':
    case 'memberAdd':
    case 'memberPromote':
    case 'memberRemove':
    case 'memberMove':
    case 'logIn':
    case 'ping':
      return true;
    default:
      return false;
  }
}
