/** A client's way into a cluster, as a test sees it. */

/** Options of `cluster.link`. */
export interface LinkOptions {
  /** Unique among the open links. `client-1`, `client-2` and so on by default. */
  readonly name?: string;
  /**
   * With false, the store's endpoints take plain connections from processes of your user, and the
   * link adds TLS and its certificate. The Kubernetes API keeps TLS.
   */
  readonly tls?: boolean;
}

/** `requests` go from the client to the cluster, and `responses` come back. */
export type LinkDirection = 'both' | 'requests' | 'responses';

/**
 * One client's network to a cluster. A call is in effect when it resolves, also on open
 * connections. Its direction is `both` by default.
 */
export interface Link {
  /** The client in faults and findings. With the store's authentication on, it is the user too. */
  readonly name: string;
  /** Options for `connectStore`. `ca`, `cert` and `key` are paths, and absent with `tls: false`. */
  readonly store: {
    readonly endpoints: readonly string[];
    readonly followMembers: false;
    readonly ca?: string;
    readonly cert?: string;
    readonly key?: string;
    readonly insecurePlaintext?: true;
  };
  /** For etcd's clients: URLs, and the same paths. */
  readonly etcd: {
    readonly endpoints: readonly string[];
    readonly ca?: string;
    readonly cert?: string;
    readonly key?: string;
  };
  /**
   * For a child process: `KEELSON_CLIENT` (the name), `KEELSON_STORE` (`store` as JSON),
   * `ETCDCTL_ENDPOINTS`, `ETCDCTL_CACERT`, `ETCDCTL_CERT`, `ETCDCTL_KEY` and `KUBECONFIG`, as far
   * as the link has them.
   */
  readonly env: Readonly<Record<string, string>>;
  /** Silently holds all data, also of new connections. As with TCP, it arrives after `heal`. */
  cut(direction?: LinkDirection): Promise<void>;
  /** Sets the time that data takes in each given direction. 0 ends the delay. */
  delay(ms: number, direction?: LinkDirection): Promise<void>;
  /** Sets the rate of each connection in each given direction. `Infinity` ends the limit. */
  throttle(bytesPerSecond: number, direction?: LinkDirection): Promise<void>;
  /** Resets the open connections, and drops what they hold. The client may connect again. */
  reset(): Promise<void>;
  /** Ends all cuts, delays and limits. */
  heal(): Promise<void>;
  /** Closes its ports and connections, and removes its files. Idempotent. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** A link that leads to the Kubernetes API too. */
export interface ApiLink extends Link {
  /** The path of a kubeconfig. Its user has the link's name, and is a cluster administrator. */
  readonly kubeconfigPath: string;
}
