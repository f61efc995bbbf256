/**
 * Hand-written tables of short names, categories and key segments (K59, K77, K93). A resource that
 * is not listed has no short name, no category, and its plural as key segment. The values are those
 * of k8s pkg/registry and pkg/kubeapiserver, which no npm package provides.
 */

/** Short names by `resource` or `resource.group`. */
const shortNames: Readonly<Record<string, readonly string[]>> = {
  certificatesigningrequests: ['csr'],
  componentstatuses: ['cs'],
  configmaps: ['cm'],
  cronjobs: ['cj'],
  customresourcedefinitions: ['crd', 'crds'],
  daemonsets: ['ds'],
  deployments: ['deploy'],
  endpoints: ['ep'],
  events: ['ev'],
  horizontalpodautoscalers: ['hpa'],
  ingresses: ['ing'],
  ipaddresses: ['ip'],
  limitranges: ['limits'],
  namespaces: ['ns'],
  networkpolicies: ['netpol'],
  nodes: ['no'],
  persistentvolumeclaims: ['pvc'],
  persistentvolumes: ['pv'],
  poddisruptionbudgets: ['pdb'],
  pods: ['po'],
  priorityclasses: ['pc'],
  replicasets: ['rs'],
  replicationcontrollers: ['rc'],
  resourcequotas: ['quota'],
  serviceaccounts: ['sa'],
  services: ['svc'],
  statefulsets: ['sts'],
  storageclasses: ['sc'],
  volumeattributesclasses: ['vac'],
};

const inAll: ReadonlySet<string> = new Set([
  'cronjobs',
  'daemonsets',
  'deployments',
  'horizontalpodautoscalers',
  'jobs',
  'pods',
  'replicasets',
  'replicationcontrollers',
  'services',
  'statefulsets',
]);

const apiExtensions: ReadonlySet<string> = new Set([
  'apiservices',
  'customresourcedefinitions',
  'mutatingadmissionpolicies',
  'mutatingadmissionpolicybindings',
  'mutatingwebhookconfigurations',
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
  'validatingwebhookconfigurations',
]);

/** Key segments that are not the plural. */
const keySegments: Readonly<Record<string, string>> = {
  apiservices: 'apiregistration.k8s.io/apiservices',
  customresourcedefinitions: 'apiextensions.k8s.io/customresourcedefinitions',
  endpoints: 'services/endpoints',
  ingresses: 'ingress',
  nodes: 'minions',
  replicationcontrollers: 'controllers',
  services: 'services/specs',
};

/** Kubernetes' warnings for deprecated kinds that are still served (K38). */
const deprecations: Readonly<Record<string, string>> = {
  componentstatuses: 'v1 ComponentStatus is deprecated in v1.19+',
  endpoints: 'v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice',
};

/** The deprecation warning for requests to a resource, if it has one. */
export function deprecationOf(resource: string): string | undefined {
  return deprecations[resource];
}

/** A resource's short names, such as `['deploy']` for deployments. */
export function shortNamesOf(resource: string): readonly string[] {
  return shortNames[resource] ?? [];
}

/** A resource's categories: `all`, `api-extensions` or none. */
export function categoriesOf(resource: string): readonly string[] {
  if (inAll.has(resource)) return ['all'];
  return apiExtensions.has(resource) ? ['api-extensions'] : [];
}

/** The part of a storage key between the prefix and the namespace (K77). */
export function keySegmentOf(resource: string): string {
  return keySegments[resource] ?? resource;
}
