/**
 * What every cluster begins with (K73), as data, apart from RBAC's objects. Whichever API server
 * comes first creates it: several may try at once, so an object that is there already is as good
 * as one's own.
 */
import { requestHeaderData, type RequestHeaderConfig } from '../../auth';
import type { GroupVersionResource, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import type { AddressRange } from '../resources';

/** The namespaces that always exist. */
export const BOOTSTRAP_NAMESPACES: readonly KubernetesObject[] = [
  'default',
  'kube-system',
  'kube-public',
  'kube-node-lease',
].map((name) => ({ kind: 'Namespace', apiVersion: 'v1', metadata: { name } }));

/** The classes that pods of the system may name. */
export const BOOTSTRAP_PRIORITY_CLASSES: readonly KubernetesObject[] = [
  priorityClass('system-node-critical', 2_000_001_000, 'Pods that must stay on their node.'),
  priorityClass('system-cluster-critical', 2_000_000_000, 'Pods that the cluster needs somewhere.'),
];

function priorityClass(name: string, value: number, description: string): KubernetesObject {
  const apiVersion = 'scheduling.k8s.io/v1';
  return { kind: 'PriorityClass', apiVersion, metadata: { name }, value, description };
}

/** An object that is created wherever it is missing, and gets its content back when it changes. */
export interface KeptObject extends GroupVersionResource {
  /** Without a namespace there is one in each active namespace. */
  readonly object: KubernetesObject;
  /** What is created, if that has immutable fields which an existing object may keep. */
  readonly initial?: KubernetesObject;
}

/** The account of pods that name none. */
const DEFAULT_SERVICE_ACCOUNT: KeptObject = {
  ...{ group: '', version: 'v1', resource: 'serviceaccounts' },
  object: { kind: 'ServiceAccount', apiVersion: 'v1', metadata: { name: 'default' } },
};

/** By what pods know the API server. */
function rootCertificates(authority: string): KeptObject {
  return configMap({ name: 'kube-root-ca.crt' }, { 'ca.crt': authority });
}

/** By what the API server knows its clients, for API servers behind it. */
function extensionAuthentication(data: Readonly<Record<string, string>>): KeptObject {
  return configMap({ name: 'extension-apiserver-authentication', namespace: 'kube-system' }, data);
}

function configMap(
  metadata: KubernetesObject['metadata'],
  data: Readonly<Record<string, string>>,
): KeptObject {
  return {
    ...{ group: '', version: 'v1', resource: 'configmaps' },
    object: { kind: 'ConfigMap', apiVersion: 'v1', metadata, data },
  };
}

const KUBERNETES = { name: 'kubernetes', namespace: 'default' };

/** The API as a Service. It is created with the first address of the range, and keeps that. */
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

/** Where that service leads: to an API server that listens there. */
export function kubernetesEndpoints(at: {
  readonly host: string;
  readonly port: number;
}): readonly KeptObject[] {
  const port = { name: 'https', port: at.port, protocol: 'TCP' };
  const skipMirror = { 'endpointslice.kubernetes.io/skip-mirror': 'true' };
  return [
    {
      ...{ group: '', version: 'v1', resource: 'endpoints' },
      object: {
        kind: 'Endpoints',
        apiVersion: 'v1',
        metadata: { ...KUBERNETES, labels: skipMirror },
        subsets: [{ addresses: [{ ip: at.host }], ports: [port] }],
      },
    },
    {
      ...{ group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' },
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

/** Certificate authorities, PEM. */
export interface Authorities {
  /** Of the API servers' own certificates. */
  readonly serving?: string;
  /** Of clients that show a certificate. */
  readonly clients?: string;
}

/** What is kept in every cluster; certificates only as far as they are known. */
export function keptObjects(
  { serving, clients }: Authorities,
  serviceRange: AddressRange,
  requestHeader?: RequestHeaderConfig,
): readonly KeptObject[] {
  const authentication = {
    ...(clients === undefined ? {} : { 'client-ca-file': clients }),
    ...(requestHeader === undefined ? {} : requestHeaderData(requestHeader)),
  };
  return [
    DEFAULT_SERVICE_ACCOUNT,
    kubernetesService(serviceRange),
    ...(serving === undefined ? [] : [rootCertificates(serving)]),
    ...(Object.keys(authentication).length === 0 ? [] : [extensionAuthentication(authentication)]),
  ];
}

/** Creates one kind of object. */
export interface BootstrapStore {
  exists(name: string): Promise<boolean>;
  create(object: KubernetesObject): Promise<void>;
}

/** Creates those that are missing; those that are there stay as they are. */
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
