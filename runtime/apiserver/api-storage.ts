/** Where an API server keeps its objects: with our replicas, or in an etcd. */
import type { Kv } from '../../store';
import { createKvClient } from '../../store/wire';
import { etcdServersOf, type EtcdServers, type StorageFlags } from '../../cli/flags/etcd-flags';
import type { StoreFlags } from '../../cli/flags/flags';
import type { ServiceParts } from '../service';
import { openStoreAccess } from '../store-access';

/** An open one. */
export interface ApiStorage {
  readonly kv: Kv;
  /** Reads the certificate files again, after they were renewed. */
  renew(): void;
  close(): void;
}

/** Opens what the flags name. */
export function openApiStorage(flags: StorageFlags & StoreFlags, parts: ServiceParts): ApiStorage {
  const servers = etcdServersOf(flags);
  return servers === undefined ? replicas(flags, parts) : etcd(servers, parts);
}

/**
 * Replicas give a write up after little more. A read may have waited 3 s for the watch cache before
 * it comes here, and clients of the API get their answer within 8 s.
 */
const REQUEST_TIMEOUT_MS = 4_500;

function replicas(flags: StoreFlags, { clock, random, logger }: ServiceParts): ApiStorage {
  const access = openStoreAccess(flags);
  const { network, endpoints } = access;
  const kv = createKvClient({
    network,
    clock,
    random: random.fork('kv-client'),
    endpoints,
    followsMembers: true,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    logger,
  });
  return { kv, renew: () => access.renew(), close: () => kv.close() };
}

function etcd(servers: EtcdServers, parts: ServiceParts): ApiStorage {
  const { openEtcd, EtcdCompactor } = require('../etcd/client') as typeof import('../etcd/client');
  const { clock, random, logger } = parts;
  const kv = openEtcd(servers, { clock, random: random.fork('etcd'), logger });
  const compactor = new EtcdCompactor({ kv, clock, logger });
  return {
    kv,
    renew: () => undefined,
    close: () => {
      compactor.stop();
      kv.close();
    },
  };
}
