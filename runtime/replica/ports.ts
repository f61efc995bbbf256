/**
 * The ports of a member that serves peers and clients apart, as etcd does. Without these options a
 * member has one port for both, at its address.
 *
 * A URL is `http://host:port` or `https://host:port`. Peers dial a member's address in the member
 * table, which starts as its entry in `members`. They dial a `host:port` with their own scheme.
 */

/** The files and checks of one side's `https` URLs. Files are reloaded when they change. */
export interface PortTls {
  readonly cert: string;
  readonly key: string;
  /** What a member shows to the peers that it dials. Default: `cert` and `key`. */
  readonly dialWith?: { readonly cert: string; readonly key: string } | undefined;
  /** Set if `cert` is self-signed: the validity of a new one. Dialled peers are not verified. */
  readonly selfSignedDays?: number | undefined;
  /** The trusted CAs. As in etcd, setting them demands a certificate from whatever connects. */
  readonly ca?: string | undefined;
  /** A revocation list. Requires `ca`. */
  readonly crl?: string | undefined;
  /**
   * On client ports it requires `ca`, and makes the certificate's common name the user. On peer
   * ports, the system's CAs then stand in for a missing `ca`.
   */
  readonly clientCertAuth?: boolean | undefined;
  /** Admits only certificates with one of these common names. Requires `ca`. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** Admits only certificates that are valid for one of these hosts. Requires `ca`. */
  readonly allowedHostnames?: readonly string[] | undefined;
  /** OpenSSL's names of the only suites for TLS 1.2. */
  readonly cipherSuites?: readonly string[] | undefined;
  /** Default `TLSv1.2`, as in etcd. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
}

/** The ports for other members. */
export interface PeerPorts {
  readonly listenUrls: readonly string[];
  /** The URLs of first members that have several, or different schemes, by their `host:port`. */
  readonly firstUrls?: Readonly<Record<string, readonly string[]>> | undefined;
  /**
   * Required by an `https` URL, and used to dial peers that have one. Without `ca`, those are
   * verified by the system's CAs.
   */
  readonly tls?: PortTls | undefined;
  /** Admits a peer from an address that its certificate does not name. */
  readonly skipClientSanVerification?: boolean | undefined;
}

/** The ports for the etcd API and the native protocol. */
export interface ClientPorts {
  readonly listenUrls: readonly string[];
  /** What the member list tells clients. Default: the listen URLs, with the ports really bound. */
  readonly advertiseUrls?: readonly string[] | undefined;
  /** The origins of the web pages that may call, here and at the metrics URLs. `*` is any. */
  readonly origins?: readonly string[] | undefined;
  /** Required by an `https` URL, here or among the metrics URLs. */
  readonly tls?: PortTls | undefined;
}

/** The option `ports` of `startReplica`. It replaces `listen`, `ca`, `cert` and `key`. */
export interface ReplicaPorts {
  readonly peer: PeerPorts;
  readonly client: ClientPorts;
  /** For health and metrics. As in etcd, `https` uses the client side's files and checks. */
  readonly metricsUrls?: readonly string[] | undefined;
}

/** Whether no program reaches a peer port without a certificate. */
export function hasCertifiedPeers({ peer: { listenUrls, tls } }: ReplicaPorts): boolean {
  const demandsCertificate = tls?.ca !== undefined || tls?.clientCertAuth === true;
  return demandsCertificate && listenUrls.every((url) => /^\s*https:/i.test(url));
}

/** Whether no program reaches a client port without a certificate. */
export function hasCertifiedClients({ listenUrls, tls }: ClientPorts): boolean {
  return tls?.ca !== undefined && listenUrls.every((url) => /^\s*https:/i.test(url));
}

/** The peer side's TLS, unless it is only for dialling. */
export function servedPeerTls({ listenUrls, tls }: PeerPorts): PortTls | undefined {
  return listenUrls.some((url) => /^\s*https:/i.test(url)) ? tls : undefined;
}
