/**
 * The ports of a member that serves peers and clients apart, as etcd does. Without these options a
 * member has one port for both, at its address.
 *
 * A URL is `http://host:port` or `https://host:port`. The address that peers dial is the member's
 * entry in `members`; they dial it with TLS if one of their own peer URLs is `https`.
 */

/** The files and checks of one side's `https` URLs. Files are reloaded when they change. */
export interface PortTls {
  readonly cert: string;
  readonly key: string;
  /** The trusted CAs. As in etcd, setting them demands a certificate from whatever connects. */
  readonly ca?: string | undefined;
  /** Requires `ca`. On client ports, the certificate's common name is then the user. */
  readonly clientCertAuth?: boolean | undefined;
  /** Admits only certificates with one of these common names. Requires `ca`. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** Admits only certificates that are valid for one of these hosts. Requires `ca`. */
  readonly allowedHostnames?: readonly string[] | undefined;
  /** Default `TLSv1.2`, as in etcd. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
}

/** The ports for other members. */
export interface PeerPorts {
  readonly listenUrls: readonly string[];
  /** Required by an `https` URL. The certificate is also shown to the peers that it dials. */
  readonly tls?: PortTls | undefined;
  /** Admits a peer from an address that its certificate does not name. */
  readonly skipClientSanVerification?: boolean | undefined;
}

/** The ports for the etcd API and the native protocol. */
export interface ClientPorts {
  readonly listenUrls: readonly string[];
  /** What the member list tells clients. Default: the listen URLs, with the ports really bound. */
  readonly advertiseUrls?: readonly string[] | undefined;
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
