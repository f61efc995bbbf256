/**
 * A claim is the stored object that reserves a cluster IP or a node port for a Service. It is named
 * after that value. For an address it is an IPAddress, as in Kubernetes.
 */
import type { KubernetesObject } from '../../../../machinery/object';
import { withMetadata } from '../../../object-meta';
import { listAt, numberAt, objectAt, textAt } from '../../fields';
import { canonicalIp, familyOf } from '../../validation/addresses';

const MANAGED_BY = 'ipaddress.kubernetes.io/managed-by';
const FAMILY = 'ipaddress.kubernetes.io/ip-family';
const ALLOCATOR = 'ipallocator.k8s.io';

/**
 * The label of an IPAddress that reserves its address, but that clients do not see. It is not a
 * valid name, so no client can set it.
 */
export const HIDDEN_LABEL = 'keelson.dev/address/hidden';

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

/** The claim on `value` of the Service at `path`. */
export function newClaim(
  value: string,
  path: string,
  { uid, time }: { readonly uid: string; readonly time: string },
): KubernetesObject {
  const [namespace = '', name = ''] = path.split('/');
  const labels = { [FAMILY]: familyOf(value), [MANAGED_BY]: ALLOCATOR };
  return {
    kind: isAddress(value) ? 'IPAddress' : 'NodePort',
    apiVersion: isAddress(value) ? 'networking.k8s.io/v1' : 'v1',
    metadata: {
      name: value,
      uid,
      creationTimestamp: time,
      ...(isAddress(value) ? { labels, managedFields: [{ ...OWNERSHIP, time }] } : {}),
    },
    spec: { parentRef: { group: '', name, namespace, resource: 'services' } },
  };
}

/** An IPv6 address has many spellings, which must all claim the same IPAddress. */
export function claimName(address: string): string {
  return canonicalIp(address) ?? address;
}

/** Whether a value is a cluster IP, and not a node port. */
export function isAddress(value: string): boolean {
  return /[.:]/.test(value);
}

/** The values that a Service needs claims on, addresses first. */
export function heldBy(service: KubernetesObject | undefined): ReadonlySet<string> {
  const spec = objectAt(service, 'spec');
  // It may name node ports, but none is allocated.
  if (spec['type'] === 'ExternalName') return new Set();
  const ports = listAt(spec, 'ports').map((port) => numberAt(port, 'nodePort'));
  const values = [
    // A Service last written before Kubernetes 1.20 has no `clusterIPs`.
    claimName(textAt(spec, 'clusterIP')),
    ...listAt(spec, 'clusterIPs').map((address) => claimName(textAt(address))),
    ...[...ports, numberAt(spec, 'healthCheckNodePort')].map((port) => String(port ?? 0)),
  ];
  return new Set(values.filter((value) => value !== 'None' && value !== '0' && value !== ''));
}

/** The path of a claim's Service. Undefined for an IPAddress that belongs to another object. */
export function ownerOf(claim: KubernetesObject | undefined): string | undefined {
  const parent = objectAt(claim, 'spec', 'parentRef');
  if (parent['resource'] !== 'services') return undefined;
  return `${textAt(parent, 'namespace')}/${textAt(parent, 'name')}`;
}

/** Whether an API server created the claim, as opposed to a user. */
export function isManaged(value: string, claim: KubernetesObject): boolean {
  return !isAddress(value) || claim.metadata.labels?.[MANAGED_BY] === ALLOCATOR;
}

/** See {@link HIDDEN_LABEL}. */
export function isHidden(claim: KubernetesObject | undefined): boolean {
  return claim?.metadata.labels?.[HIDDEN_LABEL] !== undefined;
}

/** The claim with or without {@link HIDDEN_LABEL}. */
export function withHidden(claim: KubernetesObject, hides: boolean): KubernetesObject {
  if (isHidden(claim) === hides) return claim;
  const others = Object.entries(claim.metadata.labels ?? {}).filter(
    ([key]) => key !== HIDDEN_LABEL,
  );
  const labels = Object.fromEntries(hides ? [...others, [HIDDEN_LABEL, 'true']] : others);
  return withMetadata(claim, { labels });
}
