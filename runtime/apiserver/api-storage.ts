/** Where an API server keeps its objects: with our replicas, or in an etcd. */
import type { Kv } from '../../store';
import { createKvClient } from '../../store/wire';
import { checkEtcdAccess } from '../etcd/check-access';
import { etcdServersOf, type EtcdServers, type StorageOptions } from '../etcd/servers';
import type { StoreOptions } from '../options';
import { CertificateReloader } from '../pki/certificate-reloader';
import type { ServiceContext } from '../service';
import { openStoreAccess } from '../store-access';

/** An open one. */
export interface ApiStorage {
  readonly kv: Kv;
  /** Rejects if the storage does not accept this server's credentials. */
  checkAccess?(): Promise<void>;
  /** Reads the certificate files again, after they were renewed. */
  renew(): void;
  close(): void;
}

/** Opens what the options name. */
export function openApiStorage(
  options: StorageOptions & StoreOptions,
  context: ServiceContext,
): ApiStorage {
  const servers = etcdServersOf(options);
  return servers === undefined ? replicas(options, context) : etcd(servers, context);
}

/**
 * Replicas give a write up after little more. A read may have waited 3 s for the watch cache before
 * it comes here, and clients of the API get their answer within 8 s.
 */
const REQUEST_TIMEOUT_MS = 4_500;

function replicas(options: StoreOptions, { clock, random, logger }: ServiceContext): ApiStorage {
  const certificates = new CertificateReloader({ clock, logger });
  const { network, endpoints } = openStoreAccess(options, certificates);
  const kv = createKvClient({
    network,
    clock,
    random: random.fork('kv-client'),
    endpoints,
    followsMembers: true,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    logger,
  });
  return {
    kv,
    renew: () => certificates.check(),
    close: () => {
      certificates.close();
      kv.close();
    },
  };
}

function etcd(servers: EtcdServers, context: ServiceContext): ApiStorage {
  const { openEtcd, EtcdCompactor } = require('../etcd/client') as typeof import('../etcd/client');
  const { clock, random, logger } = context;
  const certificates = new CertificateReloader(context);
  const kv = openEtcd(servers, { clock, random: random.fork('etcd'), logger }, certificates);
  const compactor = new EtcdCompactor({ kv, clock, logger });
  return {
    kv,
    checkAccess: () => checkEtcdAccess(kv, clock),
    renew: () => certificates.check(),
    close: () => {
      certificates.close();
      compactor.stop();
      kv.close();
    },
  };
}
