/** Where an API server keeps its objects: with our replicas, or in an etcd. */
import type { TokenLedger } from '../../apiserver/auth';
import type { MemberSource } from '../../apiserver/control';
import type { Kv } from '../../store';
import { createKvClient } from '../../store/wire';
import { dataPaths, readClusterFile } from '../../setup/data-dir/data-directory';
import { checkEtcdAccess } from '../../setup/connect/check-etcd-access';
import {
  etcdServersOf,
  type EtcdServers,
  type StorageOptions,
} from '../../setup/settings/etcd-servers';
import type { ServerOptions, StoreOptions } from '../../setup/settings/options';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import type { ServiceContext } from '../service';
import { openStoreAccess } from '../../setup/connect/store-access';
import { etcdMembers, replicaMembers } from './store-members';
import { storeLedger } from '../../apiserver/auth/token-ledger';

type ReplicaOptions = StoreOptions & Pick<ServerOptions, 'followMembers'>;

/** An API server's open connection to its storage. */
export interface ApiStorage {
  readonly kv: Kv;
  readonly members: MemberSource;
  /** Where other machines may hold a key that signs accepted tokens. */
  readonly ledger?: TokenLedger | undefined;
  /** Rejects if the storage does not accept this server's credentials. */
  checkAccess?(): Promise<void>;
  close(): void;
}

/** Opens what the options name. `isBusy` says whether requests wait for the server's thread. */
export function openApiStorage(
  options: StorageOptions & ReplicaOptions,
  context: ServiceContext,
  certificates: CertificateLoader,
  isBusy: () => boolean = () => false,
): ApiStorage {
  const servers = etcdServersOf(options);
  return servers === undefined
    ? replicas(options, context, certificates, isBusy)
    : etcd(servers, context, certificates);
}

/**
 * The timeout of a store request. Replicas give up on a write only slightly later. A read may first
 * have waited 3 s for the watch cache, and API clients get their response within 8 s.
 */
const REQUEST_TIMEOUT_MS = 4_500;

function replicas(
  options: ReplicaOptions,
  { clock, random, logger }: ServiceContext,
  certificates: CertificateLoader,
  isBusy: () => boolean,
): ApiStorage {
  const { network, endpoints } = openStoreAccess(
    { ...options, program: 'apiserver' },
    certificates,
  );
  const kv = createKvClient({
    network,
    clock,
    random: random.fork('kv-client'),
    endpoints,
    followsMembers: options.followMembers ?? (options.endpoints === undefined ? true : 'ifDirect'),
    waitsForInput: true,
    groupsWrites: true,
    isBusy,
    // Across machines a follower is the safer choice: it notices a partitioned leader sooner.
    prefersLeader: options.endpoints === undefined,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    logger,
  });
  const mayShareKeys =
    options.endpoints !== undefined ||
    readClusterFile(dataPaths(options.dataDir))?.machines !== undefined;
  return {
    kv,
    members: replicaMembers({ network, clock }, endpoints, () => kv.isFollowing),
    ledger: mayShareKeys ? storeLedger(kv, clock) : undefined,
    close: () => kv.close(),
  };
}

function etcd(
  servers: EtcdServers,
  context: ServiceContext,
  certificates: CertificateLoader,
): ApiStorage {
  const { openEtcd, EtcdCompactor } =
    require('../../setup/connect/etcd-client') as typeof import('../../setup/connect/etcd-client');
  const { clock, random, logger } = context;
  const kv = openEtcd(servers, { clock, random: random.fork('etcd'), logger }, certificates);
  const compactor = new EtcdCompactor({ kv, clock, logger });
  return {
    kv,
    members: etcdMembers(servers),
    checkAccess: () => checkEtcdAccess(kv, clock),
    close: () => {
      compactor.stop();
      kv.close();
    },
  };
}
