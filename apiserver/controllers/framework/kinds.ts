/** The built-in kinds that controllers use, each tied to the type of its objects. */
import type { GroupVersionResource, KubernetesObject } from '../../machinery/object';
import type * as api from './generated/objects';

/** What every object that the API returns has. */
export type StoredObject = {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: api.StoredMeta;
};

/** An object to send. The client adds `apiVersion` and `kind`, and the server the rest. */
export type Draft<T extends StoredObject> = Partial<Omit<T, 'metadata'>> & {
  readonly metadata: api.ObjectMeta;
};

/** A resource whose objects have the type `T`. */
export interface Kind<T extends StoredObject = StoredObject> extends GroupVersionResource {
  readonly apiVersion: string;
  readonly kind: string;
  /** Reduces an object to what its lister keeps; by default that is all of it. */
  readonly summarize?: (object: StoredObject) => T;
  /** Never set: it only carries the type. */
  readonly object?: T;
}

/** Declares a kind, as in `kindOf<Job>('batch/v1', 'Job', 'jobs')`. */
export function kindOf<T extends StoredObject>(
  apiVersion: string,
  kind: string,
  resource: string,
): Kind<T> {
  const [version = '', group = ''] = apiVersion.split('/').reverse();
  return { group, version, resource, apiVersion, kind };
}

/**
 * Gives an object from the API the type of its kind. List items lack `apiVersion` and `kind`.
 * `managedFields` are often half of an object, and an update without them leaves them as they are.
 */
export function asStored<T extends StoredObject>(kind: Kind<T>, object: KubernetesObject): T {
  // eslint-disable-next-line @typescript-eslint/no-unused-vars -- named to leave it out
  const { managedFields, ...metadata } = object.metadata;
  return { apiVersion: kind.apiVersion, kind: kind.kind, ...object, metadata } as unknown as T;
}

export const CONFIG_MAPS = kindOf<api.ConfigMap>('v1', 'ConfigMap', 'configmaps');
export const ENDPOINTS = kindOf<api.Endpoints>('v1', 'Endpoints', 'endpoints');
export const EVENTS = kindOf<api.Event>('v1', 'Event', 'events');
export const NAMESPACES = kindOf<api.Namespace>('v1', 'Namespace', 'namespaces');
export const NODES = kindOf<api.Node>('v1', 'Node', 'nodes');
export const PERSISTENT_VOLUMES = kindOf<api.PersistentVolume>(
  'v1',
  'PersistentVolume',
  'persistentvolumes',
);
export const PERSISTENT_VOLUME_CLAIMS = kindOf<api.PersistentVolumeClaim>(
  'v1',
  'PersistentVolumeClaim',
  'persistentvolumeclaims',
);
export const PODS = kindOf<api.Pod>('v1', 'Pod', 'pods');
export const RESOURCE_QUOTAS = kindOf<api.ResourceQuota>('v1', 'ResourceQuota', 'resourcequotas');
export const SECRETS = kindOf<api.Secret>('v1', 'Secret', 'secrets');
export const SERVICES = kindOf<api.Service>('v1', 'Service', 'services');
export const SERVICE_ACCOUNTS = kindOf<api.ServiceAccount>(
  'v1',
  'ServiceAccount',
  'serviceaccounts',
);
export const CONTROLLER_REVISIONS = kindOf<api.ControllerRevision>(
  'apps/v1',
  'ControllerRevision',
  'controllerrevisions',
);
export const DAEMON_SETS = kindOf<api.DaemonSet>('apps/v1', 'DaemonSet', 'daemonsets');
export const DEPLOYMENTS = kindOf<api.Deployment>('apps/v1', 'Deployment', 'deployments');
export const REPLICA_SETS = kindOf<api.ReplicaSet>('apps/v1', 'ReplicaSet', 'replicasets');
export const STATEFUL_SETS = kindOf<api.StatefulSet>('apps/v1', 'StatefulSet', 'statefulsets');
export const CRON_JOBS = kindOf<api.CronJob>('batch/v1', 'CronJob', 'cronjobs');
export const JOBS = kindOf<api.Job>('batch/v1', 'Job', 'jobs');
export const LEASES = kindOf<api.Lease>('coordination.k8s.io/v1', 'Lease', 'leases');
export const ENDPOINT_SLICES = kindOf<api.EndpointSlice>(
  'discovery.k8s.io/v1',
  'EndpointSlice',
  'endpointslices',
);
export const INGRESSES = kindOf<api.Ingress>('networking.k8s.io/v1', 'Ingress', 'ingresses');
export const INGRESS_CLASSES = kindOf<api.IngressClass>(
  'networking.k8s.io/v1',
  'IngressClass',
  'ingressclasses',
);
export const NETWORK_POLICIES = kindOf<api.NetworkPolicy>(
  'networking.k8s.io/v1',
  'NetworkPolicy',
  'networkpolicies',
);
export const POD_DISRUPTION_BUDGETS = kindOf<api.PodDisruptionBudget>(
  'policy/v1',
  'PodDisruptionBudget',
  'poddisruptionbudgets',
);
export const CLUSTER_ROLES = kindOf<api.ClusterRole>(
  'rbac.authorization.k8s.io/v1',
  'ClusterRole',
  'clusterroles',
);
export const STORAGE_CLASSES = kindOf<api.StorageClass>(
  'storage.k8s.io/v1',
  'StorageClass',
  'storageclasses',
);
export const CSI_DRIVERS = kindOf<api.CSIDriver>('storage.k8s.io/v1', 'CSIDriver', 'csidrivers');
export const VOLUME_ATTACHMENTS = kindOf<api.VolumeAttachment>(
  'storage.k8s.io/v1',
  'VolumeAttachment',
  'volumeattachments',
);
export const VOLUME_ATTRIBUTES_CLASSES = kindOf<api.VolumeAttributesClass>(
  'storage.k8s.io/v1',
  'VolumeAttributesClass',
  'volumeattributesclasses',
);
