/** The stored claims on cluster IPs and node ports. Each is named after what it claims. */
import type { Clock } from '../../../../../base/ports/clock';
import type { Random } from '../../../../../base/ports/random';
import type { KubernetesObject } from '../../../../machinery/object';
import { formatTime, parseTime } from '../../../../machinery/time';
import type { Storage } from '../../../../storage';
import { newUid } from '../../../../machinery/uid';
import { withMetadata } from '../../../object-meta';
import { listAt, numberAt, objectAt, textAt } from '../../fields';
import { canonicalIp, familyOf } from '../../validation/addresses';

export interface ClaimStoreOptions {
  readonly services: Storage;
  readonly addresses: Storage;
  readonly nodePorts: Storage;
  readonly clock: Clock;
  readonly random: Random;
}

const RECENT_MS = 60_000;
const MANAGED_BY = 'ipaddress.kubernetes.io/managed-by';
const FAMILY = 'ipaddress.kubernetes.io/ip-family';
const WRITES = 'keelson.dev/writes-in-flight';
const ALLOCATOR = 'ipallocator.k8s.io';

/** The managedFields entry of a claim. Claims bypass the registry, which would otherwise add it. */
const OWNERSHIP = {
  manager: 'kube-apiserver',
  operation: 'Update',
  apiVersion: 'networking.k8s.io/v1',
  fieldsType: 'FieldsV1',
  fieldsV1: {
    'f:metadata': { 'f:labels': { '.': {}, [`f:${FAMILY}`]: {}, [`f:${MANAGED_BY}`]: {} } },
    'f:spec': { 'f:parentRef': { '.': {}, 'f:name': {}, 'f:namespace': {}, 'f:resource': {} } },
  },
};

/** Claims and the Services that own them. */
export class ClaimStore {
  readonly services: Storage;
  readonly addresses: Storage;
  readonly nodePorts: Storage;
  readonly #clock: Clock;
  readonly #random: Random;

  constructor(options: ClaimStoreOptions) {
    this.services = options.services;
    this.addresses = options.addresses;
    this.nodePorts = options.nodePorts;
    this.#clock = options.clock;
    this.#random = options.random;
  }

  storageOf(name: string): Storage {
    return isAddressClaim(name) ? this.addresses : this.nodePorts;
  }

  /** Whether the write of the claim's Service may still be in flight. */
  isRecent(claim: KubernetesObject): boolean {
    const created = parseTime(claim.metadata.creationTimestamp ?? '') ?? 0;
    return this.#clock.wallMs() - created < RECENT_MS;
  }

  /** How many writes of the claim's Service have requested the value, and may be in flight. */
  writesOf(claim: KubernetesObject): number {
    return this.isRecent(claim) ? Number(claim.metadata.annotations?.[WRITES]) || 0 : 0;
  }

  /** Whether the claim's parent Service holds the claimed address or port. */
  async isUsed(name: string, claim: KubernetesObject): Promise<boolean> {
    const parent = objectAt(claim, 'spec', 'parentRef');
    const path = `${textAt(parent, 'namespace')}/${textAt(parent, 'name')}`;
    const service = await this.services.get(path, { kind: 'consistent' });
    return heldBy(service?.object).includes(name);
  }

  newClaim(name: string, { metadata }: KubernetesObject): KubernetesObject {
    const { name: service = '', namespace = '' } = metadata;
    const isAddress = isAddressClaim(name);
    const labels = {
      [FAMILY]: familyOf(name),
      [MANAGED_BY]: ALLOCATOR,
    };
    const time = formatTime(this.#clock.wallMs());
    return {
      kind: isAddress ? 'IPAddress' : 'NodePort',
      apiVersion: isAddress ? 'networking.k8s.io/v1' : 'v1',
      metadata: {
        name,
        uid: newUid(this.#random),
        creationTimestamp: time,
        ...(isAddress ? { labels, managedFields: [{ ...OWNERSHIP, time }] } : {}),
      },
      spec: { parentRef: { group: '', name: service, namespace, resource: 'services' } },
    };
  }
}

/** The claim with this number of writes in flight. */
export function withWrites(claim: KubernetesObject, writes: number): KubernetesObject {
  const annotations = writes > 0 ? { [WRITES]: String(writes) } : undefined;
  return withMetadata(claim, { annotations });
}

/** An IPv6 address has many spellings, which must all claim the same IPAddress. */
export function claimName(address: string): string {
  return canonicalIp(address) ?? address;
}

export function isAddressClaim(name: string): boolean {
  return /[.:]/.test(name);
}

/** Whether the claim names `service` as its parent. */
export function isClaimOf(claim: KubernetesObject, service: KubernetesObject | undefined): boolean {
  const { namespace, name, resource } = objectAt(claim, 'spec', 'parentRef');
  const { metadata } = service ?? {};
  return resource === 'services' && namespace === metadata?.namespace && name === metadata?.name;
}

/** The names of all claims that a service needs. */
export function heldBy(service: KubernetesObject | undefined): readonly string[] {
  const spec = objectAt(service, 'spec');
  const ports = listAt(spec, 'ports').map((port) => numberAt(port, 'nodePort'));
  return [
    // A Service last written before Kubernetes 1.20 has no `clusterIPs`.
    claimName(textAt(spec, 'clusterIP')),
    ...listAt(spec, 'clusterIPs').map((address) => claimName(textAt(address))),
    ...[...ports, numberAt(spec, 'healthCheckNodePort')].map((port) => String(port ?? 0)),
  ].filter((name) => name !== 'None' && name !== '0' && name !== '');
}

/** Whether the parent is a Service. An IPAddress may belong to any object. */
export function isServiceClaim(claim: KubernetesObject): boolean {
  return textAt(claim, 'spec', 'parentRef', 'resource') === 'services';
}

/** Whether an API server created the claim, as opposed to a user. */
export function isManaged(name: string, claim: KubernetesObject): boolean {
  return !isAddressClaim(name) || claim.metadata.labels?.[MANAGED_BY] === ALLOCATOR;
}
