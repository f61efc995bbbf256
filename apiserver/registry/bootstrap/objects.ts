/**
 * The objects that every cluster starts with (K73), apart from RBAC's. Several API servers may try
 * to create them at once, so AlreadyExists counts as success.
 */
import { requestHeaderData, type RequestHeaderConfig } from '../../auth';
import type { GroupVersionResource, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import type { AddressRange, ClusterIpRanges } from '../resources';

/** The namespaces that always exist. */
export const BOOTSTRAP_NAMESPACES: readonly KubernetesObject[] = [
  'default',
  'kube-system',
  'kube-public',
  'kube-node-lease',
].map((name) => ({ kind: 'Namespace', apiVersion: 'v1', metadata: { name } }));

/** The PriorityClasses for system pods. */
export const BOOTSTRAP_PRIORITY_CLASSES: readonly KubernetesObject[] = [
  priorityClass('system-node-critical', 2_000_001_000, 'Pods that must stay on their node.'),
  priorityClass('system-cluster-critical', 2_000_000_000, 'Pods that the cluster needs somewhere.'),
];

function priorityClass(name: string, value: number, description: string): KubernetesObject {
  const apiVersion = 'scheduling.k8s.io/v1';
  return { kind: 'PriorityClass', apiVersion, metadata: { name }, value, description };
}

/** An object that is created when missing, and whose content is restored when it changes. */
export interface KeptObject extends GroupVersionResource {
  /** If it is namespaced but has no namespace, a copy is kept in every active namespace. */
  readonly object: KubernetesObject;
  /** Created in place of `object`, to set immutable fields that may differ in an existing one. */
  readonly initial?: KubernetesObject;
  readonly isClusterScoped?: boolean;
  /** The message of a condition Ready, which is set while the object has no condition. */
  readonly readyMessage?: string;
}

/** The namespace that an object is kept with, if only one. For cluster scope it is `default`. */
export function homeOf({ object, isClusterScoped }: KeptObject): string | undefined {
  return isClusterScoped === true ? 'default' : object.metadata.namespace;
}

/** The ServiceAccount of pods that specify none. */
const DEFAULT_SERVICE_ACCOUNT: KeptObject = {
  group: '',
  version: 'v1',
  resource: 'serviceaccounts',
  object: { kind: 'ServiceAccount', apiVersion: 'v1', metadata: { name: 'default' } },
};

/** The CA bundle with which pods verify the API server. */
function rootCertificates(authority: string): KeptObject {
  return configMap({ name: 'kube-root-ca.crt' }, { 'ca.crt': authority });
}

/** The settings with which aggregated API servers authenticate clients. */
function extensionAuthentication(data: Readonly<Record<string, string>>): KeptObject {
  return configMap({ name: 'extension-apiserver-authentication', namespace: 'kube-system' }, data);
}

function configMap(
  metadata: KubernetesObject['metadata'],
  data: Readonly<Record<string, string>>,
): KeptObject {
  return {
    group: '',
    version: 'v1',
    resource: 'configmaps',
    object: { kind: 'ConfigMap', apiVersion: 'v1', metadata, data },
  };
}

const KUBERNETES = { name: 'kubernetes', namespace: 'default' };

/** The `kubernetes` Service. It is created with the first address of the range, and keeps it. */
function kubernetesService(range: AddressRange): KeptObject {
  const object = {
    kind: 'Service',
    apiVersion: 'v1',
    metadata: { ...KUBERNETES, labels: { component: 'apiserver', provider: 'kubernetes' } },
    spec: {
      type: 'ClusterIP',
      ipFamilyPolicy: 'SingleStack',
      ports: [{ name: 'https', protocol: 'TCP', port: 443, targetPort: 6443 }],
    },
  };
  const clusterIP = range.nameOf(range.lowest);
  const initial = { ...object, spec: { ...object.spec, clusterIP, clusterIPs: [clusterIP] } };
  return { group: '', version: 'v1', resource: 'services', object, initial };
}

/** The `kubernetes` ServiceCIDR. Its ranges are immutable, so it keeps those of its creation. */
function kubernetesServiceCidr(ranges: ClusterIpRanges): KeptObject {
  const metadata = { name: KUBERNETES.name };
  const object = { kind: 'ServiceCIDR', apiVersion: 'networking.k8s.io/v1', metadata };
  return {
    group: 'networking.k8s.io',
    version: 'v1',
    resource: 'servicecidrs',
    object,
    initial: { ...object, spec: { cidrs: ranges.map(({ cidr }) => cidr) } },
    isClusterScoped: true,
    readyMessage: 'Kubernetes default Service CIDR is ready',
  };
}

/** The endpoints of the `kubernetes` Service, for an API server listening at this address. */
export function kubernetesEndpoints(at: {
  readonly host: string;
  readonly port: number;
}): readonly KeptObject[] {
  const port = { name: 'https', port: at.port, protocol: 'TCP' };
  const skipMirror = { 'endpointslice.kubernetes.io/skip-mirror': 'true' };
  return [
    {
      group: '',
      version: 'v1',
      resource: 'endpoints',
      object: {
        kind: 'Endpoints',
        apiVersion: 'v1',
        metadata: { ...KUBERNETES, labels: skipMirror },
        subsets: [{ addresses: [{ ip: at.host }], ports: [port] }],
      },
    },
    {
      group: 'discovery.k8s.io',
      version: 'v1',
      resource: 'endpointslices',
      object: {
        kind: 'EndpointSlice',
        apiVersion: 'discovery.k8s.io/v1',
        metadata: { ...KUBERNETES, labels: { 'kubernetes.io/service-name': KUBERNETES.name } },
        addressType: at.host.includes(':') ? 'IPv6' : 'IPv4',
        endpoints: [{ addresses: [at.host], conditions: { ready: true } }],
        ports: [port],
      },
    },
  ];
}

/** CA certificates, in PEM. */
export interface Authorities {
  /** The CA of the API servers' serving certificates. */
  readonly serving?: string;
  /** The CA of client certificates. */
  readonly clients?: string;
}

/** The objects maintained in every cluster. Those that hold a CA are included if it is known. */
export function keptObjects(
  { serving, clients }: Authorities,
  serviceRanges: ClusterIpRanges,
  requestHeader?: RequestHeaderConfig,
): readonly KeptObject[] {
  const authentication = {
    ...(clients === undefined ? {} : { 'client-ca-file': clients }),
    ...(requestHeader === undefined ? {} : requestHeaderData(requestHeader)),
  };
  return [
    DEFAULT_SERVICE_ACCOUNT,
    kubernetesService(serviceRanges[0]),
    kubernetesServiceCidr(serviceRanges),
    ...(serving === undefined ? [] : [rootCertificates(serving)]),
    ...(Object.keys(authentication).length === 0 ? [] : [extensionAuthentication(authentication)]),
  ];
}

/** The operations that bootstrapping needs on one resource. */
export interface BootstrapStore {
  exists(name: string): Promise<boolean>;
  create(object: KubernetesObject): Promise<void>;
}

/** Creates the objects that are missing, and leaves existing ones unchanged. */
export async function createMissing(
  store: BootstrapStore,
  objects: readonly KubernetesObject[],
): Promise<void> {
  await Promise.all(
    objects.map(async (object) => {
      if (await store.exists(object.metadata.name ?? '')) return;
      try {
        await store.create(object);
      } catch (error) {
        if (!isApiError(error, 'AlreadyExists')) throw error;
      }
    }),
  );
}
