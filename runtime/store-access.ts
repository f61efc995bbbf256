/** How a command reaches the store: which replicas, over which network, with which certificate. */
import { CommandError } from '../base/failure';
import { WsNetwork, type WsNetworkLimits } from '../base/node';
import { redirectsOf, rejectCopy } from './data-dir/copies';
import { dataPaths, requireClusterFile, type ClusterMember } from './data-dir/data-directory';
import type { StoreOptions } from './options';
import { peerNameOf, pkiPaths, readIdentity } from './pki/pki';

/** A way to the store. */
export interface StoreAccess {
  readonly network: WsNetwork;
  readonly endpoints: readonly string[];
  /** The members by name, as far as the data directory tells. */
  readonly members: readonly ClusterMember[];
  /** Reads the certificate files again, after they were renewed. */
  renew(): void;
}

/** Finds the store by `--endpoints` and certificates, or by `--data-dir`. */
export function openStoreAccess(
  options: StoreOptions,
  limits: Partial<WsNetworkLimits> = {},
): StoreAccess {
  return options.endpoints === undefined
    ? accessByDirectory(options, limits)
    : accessByEndpoints(options, options.endpoints, limits);
}

function accessByDirectory(options: StoreOptions, limits: Partial<WsNetworkLimits>): StoreAccess {
  const paths = dataPaths(options.dataDir);
  const cluster = requireClusterFile(paths);
  if (cluster.storage === 'etcd') {
    throw new CommandError(
      `The cluster in ${paths.root} uses an external etcd: use etcdctl instead.`,
    );
  }
  rejectCopy(paths, cluster);
  const pki = pkiPaths(paths.pki);
  const identity = (): ReturnType<typeof readIdentity> =>
    readIdentity(pki.storeClient, pki.storeAuthority.certificate);
  const network = new WsNetwork({
    security: {
      kind: 'mutualTls',
      identity: identity(),
      peerName: peerNameOf(cluster.clusterId),
    },
    limits,
    redirects: redirectsOf(cluster),
  });
  return {
    network,
    endpoints: cluster.members.map((member) => member.address),
    members: cluster.members,
    renew: () => network.replaceIdentity(identity()),
  };
}

function accessByEndpoints(
  options: StoreOptions,
  endpoints: readonly string[],
  limits: Partial<WsNetworkLimits>,
): StoreAccess {
  if (options.insecurePlaintext === true) {
    const network = new WsNetwork({ security: { kind: 'plaintext' }, limits });
    return { network, endpoints, members: [], renew: () => undefined };
  }
  const { ca, cert, key, peerName } = options;
  if (ca === undefined || cert === undefined || key === undefined || peerName === undefined) {
    throw new CommandError(
      '--endpoints requires --ca, --cert, --key and --peer-name (or --insecure-plaintext for ' +
        'replicas without TLS). For a local cluster, use --data-dir instead.',
    );
  }
  const identity = (): ReturnType<typeof readIdentity> =>
    readIdentity({ certificate: cert, key }, ca);
  const network = new WsNetwork({
    security: { kind: 'mutualTls', identity: identity(), peerName },
    limits,
  });
  return { network, endpoints, members: [], renew: () => network.replaceIdentity(identity()) };
}
