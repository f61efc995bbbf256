/** Objects that a store may hold although no request can create them, or send them as they are. */
import type { TestBody } from './test-api';
import { SCHEMA, V1, widgets } from './widgets';

/** An object, and where it is stored and served. `$NS` stands for its namespace. */
export interface InvalidObject {
  readonly name: string;
  /** Below `/registry/`, without the object's name. */
  readonly key: string;
  readonly collection: string;
  /** The whole object as a client would write it, with `metadata.name`. */
  readonly manifest: TestBody & { readonly metadata: TestBody & { readonly name: string } };
  /** Fields that only the stored value has. */
  readonly stored?: TestBody;
  readonly storedMetadata?: TestBody;
  /** A valid change of its status, if it has that subresource. */
  readonly status?: TestBody;
  /** Whether a create with the manifest succeeds, so that only the stored form is invalid. */
  readonly isCreatable?: true;
}

const CORE = '/api/v1/namespaces/$NS';

function service(name: string, spec: TestBody, metadata: TestBody = {}): InvalidObject {
  const addresses = { clusterIP: '10.96.0.9', clusterIPs: ['10.96.0.9'], ipFamilies: ['IPv4'] };
  return {
    name,
    key: 'services/specs/$NS',
    collection: `${CORE}/services`,
    manifest: {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'a', ...metadata },
      spec: { ...addresses, ipFamilyPolicy: 'SingleStack', ports: [port(80)], ...spec },
    },
    status: { conditions: [condition()] },
  };
}

function port(number: number, fields: TestBody = {}): TestBody {
  return { name: `p${number}`, port: number, targetPort: number, protocol: 'TCP', ...fields };
}

function condition(): TestBody {
  const lastTransitionTime = '2020-01-01T00:00:00Z';
  return { type: 'Seen', status: 'True', reason: 'Seen', message: '', lastTransitionTime };
}

function configMap(name: string, metadata: TestBody, fields: TestBody = {}): InvalidObject {
  return {
    name,
    key: 'configmaps/$NS',
    collection: `${CORE}/configmaps`,
    manifest: {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'a', ...metadata },
      ...fields,
    },
  };
}

function widget(name: string, metadata: TestBody = {}): InvalidObject {
  return {
    name,
    key: 'example.com/widgets/$NS',
    collection: '/apis/example.com/v1/namespaces/$NS/widgets',
    manifest: {
      apiVersion: 'example.com/v1',
      kind: 'Widget',
      metadata: { name: 'a', ...metadata },
      spec: { color: 'red', n: 1 },
    },
    status: { replicas: 1 },
  };
}

function managedIn(version: string): TestBody {
  const entry = {
    manager: 'old',
    operation: 'Apply',
    apiVersion: `example.com/${version}`,
    fieldsType: 'FieldsV1',
    fieldsV1: { 'f:spec': { 'f:color': {} } },
  };
  return { managedFields: [entry] };
}

/** The CRD of the widgets below. Its version `v2` lacks `spec.n`, and it has no `v0`. */
export const WIDGET_DEFINITION = widgets([
  { ...V1, subresources: { status: {} } },
  {
    ...V1,
    name: 'v2',
    storage: false,
    schema: {
      openAPIV3Schema: {
        type: 'object',
        properties: { spec: { type: 'object', properties: { color: { type: 'string' } } } },
      },
    },
  },
]);

/** Kubernetes rejects an apply to this object and drops its managers at any other write. */
export const UNFIT_WIDGET: InvalidObject = {
  ...widget("a custom resource with a field that its manager's version lacks"),
  storedMetadata: managedIn('v2'),
  isCreatable: true,
};

/** A Service for which nothing was allocated. */
export const UNALLOCATED_SERVICE: InvalidObject = {
  ...service('a Service without a cluster IP', {
    clusterIP: undefined,
    clusterIPs: undefined,
    ipFamilies: undefined,
    ipFamilyPolicy: undefined,
  }),
  isCreatable: true,
};

/** A CRD whose versions have equal schemas and different selectable fields. */
export const INVALID_DEFINITION: InvalidObject = {
  name: 'a CRD with selectable fields in only one of two equal versions',
  key: 'apiextensions.k8s.io/customresourcedefinitions',
  collection: '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
  manifest: {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'gadgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'gadgets', kind: 'Gadget' },
      versions: [
        { ...V1, selectableFields: [{ jsonPath: '.spec.color' }] },
        { name: 'v2', served: true, storage: false, schema: { openAPIV3Schema: SCHEMA } },
      ],
    },
  },
  status: { storedVersions: ['v1', 'v2'] },
};

/** One object for each rule that has become stricter since it was stored. */
export const INVALID_OBJECTS: readonly InvalidObject[] = [
  service('a Service with one node port for two port numbers', {
    type: 'NodePort',
    ports: [port(80, { nodePort: 30_001 }), port(81, { nodePort: 30_001, protocol: 'UDP' })],
  }),
  service('a Service with one node port for a port and the health check', {
    type: 'LoadBalancer',
    externalTrafficPolicy: 'Local',
    healthCheckNodePort: 30_001,
    ports: [port(80, { nodePort: 30_001 })],
  }),
  service('a Service with one node port for two ports of one protocol', {
    type: 'NodePort',
    ports: [port(80, { nodePort: 30_001 }), port(81, { nodePort: 30_001 })],
  }),
  service('a Service with an unknown IP family policy', { ipFamilyPolicy: 'Other' }),
  service(
    'a Service with annotations that contradict each other',
    {},
    {
      annotations: {
        'service.kubernetes.io/topology-mode': 'Disabled',
        'service.kubernetes.io/topology-aware-hints': 'Auto',
      },
    },
  ),
  configMap('a ConfigMap with invalid labels and annotations', {
    labels: { old: '-' },
    annotations: { 'not a key': '' },
  }),
  {
    ...configMap('an immutable ConfigMap with an empty map', {}, { immutable: true }),
    stored: { binaryData: {} },
    isCreatable: true,
  },
  {
    name: 'a StorageClass with empty parameters',
    key: 'storageclasses',
    collection: '/apis/storage.k8s.io/v1/storageclasses',
    manifest: {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'a' },
      provisioner: 'p',
    },
    stored: { parameters: {} },
    isCreatable: true,
  },
  widget('a custom resource with an invalid annotation', { annotations: { 'not a key': '' } }),
  {
    ...widget('a custom resource in a removed version'),
    stored: { apiVersion: 'example.com/v0' },
    storedMetadata: managedIn('v0'),
    isCreatable: true,
  },
  {
    ...widget('a custom resource with a manager in a removed version'),
    storedMetadata: managedIn('v0'),
    isCreatable: true,
  },
  UNALLOCATED_SERVICE,
  UNFIT_WIDGET,
  INVALID_DEFINITION,
];
