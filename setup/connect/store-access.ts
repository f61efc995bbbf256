/** How a command reaches the store: which replicas, over which network, with which certificate. */
import { CommandError } from '../../base/failure';
import { WsNetwork, type TlsIdentity, type WsNetworkOptions } from '../../base/node';
import { hostsOf } from '../../base/peer-address';
import type { Network } from '../../base/ports/network';
import { withLogin } from '../../store/wire';
import { foreignReplicaAt, redirectsOf, rejectCopy } from '../data-dir/copies';
import { dataPaths, requireClusterFile, type ClusterMember } from '../data-dir/data-directory';
import type { StoreOptions } from '../settings/options';
import { loadOnce, type CertificateLoader } from '../pki/certificate-reloader';
import { clientNameOf, peerNameOf, pkiPaths } from '../pki/pki';
import { withVerifiedLinks } from './verified-links';

/** The trusted CAs, and the client's certificate if it has one. */
type ClientFiles = Partial<TlsIdentity> & Pick<TlsIdentity, 'authority'>;

type AccessOptions = StoreOptions & Pick<WsNetworkOptions, 'program'>;

/** A way to the store. */
export interface StoreAccess {
  readonly network: Network;
  /** Known in advance if the store was found by a data directory. */
  readonly clusterId?: string;
  readonly endpoints: readonly string[];
  /** The members by name, as far as the data directory tells. */
  readonly members: readonly ClusterMember[];
  /** The network leads to a temporary copy of a closed store. */
  readonly isCopy?: boolean;
  /** The credentials at the time of opening, for HTTPS requests to a replica. */
  readonly tls?: { readonly identity: ClientFiles; readonly peerName: string | undefined };
}

/**
 * Finds the store by `--endpoints` and certificates, or by `--data-dir`. The password goes only to
 * the cluster of the directory, to that of `clusterId`, or else to the first that responds.
 */
export function openStoreAccess(
  options: AccessOptions & Pick<StoreAccess, 'clusterId'>,
  certificates: CertificateLoader = loadOnce,
): StoreAccess {
  const login = loginOf(options);
  const access =
    options.endpoints === undefined
      ? accessByDirectory(options, certificates)
      : accessByUrls(options, options.endpoints, certificates);
  // Without TLS, only `withLogin` keeps the client from another cluster at the same address.
  if (login === undefined && access.tls !== undefined) return access;
  const { clusterId = options.clusterId } = access;
  return { ...access, network: withLogin(access.network, login ?? {}, clusterId) };
}

/** As with etcdctl, the password may follow the name after a colon. */
function loginOf({ user, password }: StoreOptions): { user: string; password: string } | undefined {
  if (user === undefined) return undefined;
  const [name = '', ...rest] = password === undefined ? user.split(':') : [user, password];
  if (name === '' || rest.length === 0) {
    throw new CommandError(
      '--user requires a name and a password: use NAME:PASSWORD, --password or KEELSON_PASSWORD.',
    );
  }
  return { user: name, password: rest.join(':') };
}

function accessByDirectory(options: AccessOptions, certificates: CertificateLoader): StoreAccess {
  const paths = dataPaths(options.dataDir);
  const cluster = requireClusterFile(paths);
  if (cluster.storage === 'etcd') {
    throw new CommandError(
      `The cluster in ${paths.root} uses an external etcd: use etcdctl instead.`,
    );
  }
  rejectCopy(paths, cluster);
  const pki = pkiPaths(paths.pki);
  const secured = tlsNetwork(certificates, {
    files: { ...pki.storeClient, authority: pki.storeAuthority.certificate },
    names: [clientNameOf(cluster.clusterId)],
    peerName: peerNameOf(cluster.clusterId),
    redirects: redirectsOf(cluster),
    program: options.program,
  });
  return {
    ...secured,
    clusterId: cluster.clusterId,
    network: withVerifiedLinks(secured.network, (at) => foreignReplicaAt(paths, cluster, at)),
    endpoints: cluster.members.map((member) => member.address),
    members: cluster.members,
  };
}

/** An endpoint may be a URL. Members that the client learns of have the first one's scheme. */
function accessByUrls(
  options: AccessOptions,
  given: readonly string[],
  certificates: CertificateLoader,
): StoreAccess {
  const endpoints = given.flatMap(hostsOf);
  const plain = given.filter((each) => each.startsWith('http://')).flatMap(hostsOf);
  const secure = given.find((each) => each.startsWith('https://'));
  if (secure !== undefined && (options.insecurePlaintext === true || options.ca === undefined)) {
    throw new CommandError(`${secure} requires --ca, and no --insecure-plaintext.`);
  }
  const open = (insecurePlaintext = options.insecurePlaintext === true): StoreAccess =>
    accessByEndpoints({ ...options, insecurePlaintext }, endpoints, certificates);
  if (plain.length === 0) return open();
  if (plain.length === endpoints.length) return open(true);
  const [first = ''] = endpoints;
  const { network: withoutTls } = open(true);
  const { network: withTls } = open();
  const dial: Network['dial'] = (address, ...rest) =>
    (plain.includes(endpoints.includes(address) ? address : first) ? withoutTls : withTls).dial(
      address,
      ...rest,
    );
  return { network: { listen: withTls.listen.bind(withTls), dial }, endpoints, members: [] };
}

function accessByEndpoints(
  options: AccessOptions,
  endpoints: readonly string[],
  certificates: CertificateLoader,
): StoreAccess {
  const { program } = options;
  if (options.insecurePlaintext === true) {
    const network = new WsNetwork({ security: { kind: 'plaintext' }, program });
    return { network, endpoints, members: [] };
  }
  const { ca, cert, key, peerName } = options;
  if (ca === undefined || (cert === undefined) !== (key === undefined)) {
    throw new CommandError(
      '--endpoints requires --ca, and --cert and --key together or not at all (or ' +
        '--insecure-plaintext for replicas without TLS). For a local cluster, use --data-dir instead.',
    );
  }
  const pair = cert !== undefined && key !== undefined && { certificate: cert, key };
  const files = { ...pair, authority: ca };
  return {
    ...tlsNetwork(certificates, { files, names: [], peerName, program }),
    endpoints,
    members: [],
  };
}

interface TlsNetworkOptions extends Pick<WsNetworkOptions, 'redirects' | 'program'> {
  readonly files: ClientFiles;
  /** Expected in the client's own certificate. */
  readonly names: readonly string[];
  /** Expected in the replicas' certificates. Default: the host that is dialled. */
  readonly peerName: string | undefined;
}

function tlsNetwork(
  certificates: CertificateLoader,
  options: TlsNetworkOptions,
): Pick<StoreAccess, 'network' | 'tls'> {
  const { files, names, peerName, ...routing } = options;
  const identity: ClientFiles = certificates.load(
    { files, names, usages: ['client'], hasSharedCa: peerName !== undefined },
    (renewed) => network.replaceIdentity(renewed),
  );
  const network = new WsNetwork({
    ...routing,
    security: { kind: 'tls', identity, peerName },
  });
  return { network, tls: { identity, peerName } };
}
