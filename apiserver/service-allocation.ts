/** Wires the allocation of cluster IPs and node ports to an API server's storages. */
import { childSignal } from '../base/async/child-signal';
import type { Scheduler } from '../base/async/scheduler';
import type { Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import type { Random } from '../base/ports/random';
import type { ApiServerLimits } from './limits';
import type { GroupResource } from './machinery/object';
import {
  ClaimRepair,
  ClaimStore,
  ServiceClaims,
  type BeginClaims,
  type ClusterIpRanges,
  type ServiceRange,
} from './registry';
import type { BuiltinTypes } from './schema';
import type { KvStorage, Storage } from './storage';

/** The resource that takes claims. */
export const SERVICES: GroupResource = { group: '', resource: 'services' };
/** The resource of the claims on cluster IPs. */
export const ADDRESSES: GroupResource = { group: 'networking.k8s.io', resource: 'ipaddresses' };

/** A claim counts as leaked after this many request timeouts, of a minute or more each. */
const UNUSED_CLAIM_TIMEOUTS = 5;

/** What the allocation needs of its server. */
export interface AllocationOptions {
  readonly clusterIpRanges: ClusterIpRanges;
  readonly nodePortRange: ServiceRange;
  readonly types: BuiltinTypes;
  readonly limits: ApiServerLimits;
  readonly clock: Clock;
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly runBeside: (loop: (signal: AbortSignal) => Promise<void>) => void;
}

interface AllocationStorages {
  readonly nodePorts: KvStorage;
  of(resource: GroupResource): Storage;
  uncachedOf(resource: GroupResource): KvStorage;
}

/** Also has the server run the repair of claims. */
export function serviceAllocation(
  storages: AllocationStorages,
  options: AllocationOptions,
): BeginClaims {
  const { clusterIpRanges, nodePortRange, clock, random, logger } = options;
  const { nodePorts } = storages;
  const services = storages.uncachedOf(SERVICES);
  const addresses = storages.uncachedOf(ADDRESSES);
  const store = new ClaimStore({ services, addresses, nodePorts, clock, random });
  const repair = new ClaimRepair({
    store,
    services: storages.of(SERVICES),
    claims: [storages.of(ADDRESSES), nodePorts],
    unusedMs: UNUSED_CLAIM_TIMEOUTS * Math.max(options.limits.requestTimeoutMs, 60_000),
    clock,
    logger,
    flow: options.scheduler.background('service claims'),
  });
  options.runBeside((signal) => repair.run(childSignal(signal).signal));
  const endpoints = storages.of({ group: '', resource: 'endpoints' });
  const { gates } = options.types;
  const drawn = new Set<string>();
  const parts = { store, repair, drawn, endpoints, clusterIpRanges, nodePortRange, random, gates };
  return (write) => new ServiceClaims(parts, write);
}
