/** Many CRDs, webhooks, policies and other objects that configure the API server. */
import { constant, freshName, linear, type Job, type Scene } from '../scene';
import type { Api } from '../subjects/api';
import {
  CONFIG_MAPS,
  customPath,
  define,
  DEFINITIONS,
  NAMESPACES,
  objectScene,
  otherWrite,
  typeOf,
} from './api-kinds';

const ADMISSION = '/apis/admissionregistration.k8s.io/v1';
const AGGREGATED = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
const FIRST_GROUP = groupOf(0);
const OTHER_WRITE = { 'a write of another resource': otherWrite };

const addDefinition = (api: Api, index: number): Promise<void> =>
  define(api, `r${index}`, groupOf(index));

function groupOf(index: number): string {
  return `g${index >> 2}.example.com`;
}

function changeDefinition(api: Api): Promise<unknown> {
  const path = '/spec/versions/0/schema/openAPIV3Schema/description';
  const patch = [{ op: 'add', path, value: freshName() }];
  return api.patch('json', `${DEFINITIONS}/r0.${FIRST_GROUP}`, patch);
}

/** A document that is read after a change, so that no cache has it. */
function readAfterChange(path: string, headers = {}): Job<Api> {
  return linear((api) => changeDefinition(api).then(() => api.get(path, headers)));
}

/** Selects a resource of its own. */
function rulesOf(name: string): readonly object[] {
  const apiGroups = [`${name}.example.com`];
  return [{ apiGroups, apiVersions: ['*'], resources: ['*'], operations: ['CREATE'] }];
}

/** CRDs, admission, APIServices and flow control. */
export const API_EXTENSION_SCENES: readonly Scene<Api>[] = [
  {
    things: 'CRDs',
    size: 100,
    add: addDefinition,
    jobs: {
      'create and delete one': constant(async (api) => {
        const name = freshName();
        await define(api, name, `${name}.example.com`);
        await api.remove(`${DEFINITIONS}/${name}.${name}.example.com`);
      }),
      'change one': constant(changeDefinition),
      'create and delete an object': constant(async (api) => {
        await api.create(customPath('r0', FIRST_GROUP), 'extra', typeOf('r0', FIRST_GROUP));
        await api.remove(`${customPath('r0', FIRST_GROUP)}/extra`);
      }),
      'discovery after a change': readAfterChange('/apis', { accept: AGGREGATED }),
      'OpenAPI v2 after a change': readAfterChange('/openapi/v2'),
      'OpenAPI v3 index after a change': readAfterChange('/openapi/v3'),
      'legacy discovery after a change': linear(async (api, size) => {
        await changeDefinition(api);
        for (let i = 0; i < size; i += 4) await api.get(`/apis/${groupOf(i)}/v1`);
      }),
      // Each resource may have objects in it.
      'create and delete a namespace': linear(async (api) => {
        const { metadata } = await api.create(NAMESPACES, freshName());
        await api.remove(`${NAMESPACES}/${metadata.name}`);
      }),
    },
  },
  {
    things: 'CRDs on disk',
    size: 100,
    flags: ['--replicas=1'],
    isOptimized: true,
    add: addDefinition,
    jobs: {
      restart: linear(async (api) => {
        await api.restart();
        // This needs the controllers, which start last.
        await api.create(NAMESPACES, 'extra');
        await api.remove(`${NAMESPACES}/extra`);
      }),
    },
  },
  {
    things: 'owned objects',
    size: 530,
    setUp: (api) => addDefinition(api, 0),
    add: (api, index) => {
      // An owner of an unknown kind is never found to be absent.
      const ownerReferences = [{ ...typeOf('owners', 'example.com'), name: 'owner', uid: 'owner' }];
      return api.create(CONFIG_MAPS, `n${index}`, {}, { ownerReferences });
    },
    jobs: { 'change a CRD': constant(changeDefinition) },
  },
  objectScene(
    { things: 'webhooks', size: 70, jobs: OTHER_WRITE },
    `${ADMISSION}/validatingwebhookconfigurations`,
    (name) => ({
      webhooks: [
        {
          name: `${name}.example.com`,
          // Its rule selects nothing that exists, so it is never called.
          clientConfig: { service: { namespace: 'default', name } },
          rules: rulesOf(name),
          sideEffects: 'None',
          admissionReviewVersions: ['v1'],
        },
      ],
    }),
  ),
  {
    things: 'admission policies',
    size: 70,
    add: (api, index) => addPolicy(api, `n${index}`),
    jobs: {
      'create and delete one': constant(async (api) => {
        await addPolicy(api, 'extra');
        await api.remove(`${ADMISSION}/validatingadmissionpolicybindings/extra`);
        await api.remove(`${ADMISSION}/validatingadmissionpolicies/extra`);
      }),
      ...OTHER_WRITE,
    },
  },
  objectScene(
    { things: 'APIServices', size: 130, jobs: OTHER_WRITE },
    '/apis/apiregistration.k8s.io/v1/apiservices',
    (name) => ({
      metadata: { name: `v1.${name}.example.com` },
      spec: {
        group: `${name}.example.com`,
        version: 'v1',
        groupPriorityMinimum: 100,
        versionPriority: 1,
      },
    }),
  ),
  objectScene(
    { things: 'FlowSchemas', size: 30 },
    '/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas',
    () => ({ spec: { priorityLevelConfiguration: { name: 'workload-low' } } }),
  ),
];

async function addPolicy(api: Api, name: string): Promise<void> {
  await api.create(`${ADMISSION}/validatingadmissionpolicies`, name, {
    spec: {
      matchConstraints: { resourceRules: rulesOf(name) },
      validations: [{ expression: `object.metadata.name != '${name}'` }],
    },
  });
  await api.create(`${ADMISSION}/validatingadmissionpolicybindings`, name, {
    spec: { policyName: name, validationActions: ['Deny'] },
  });
}
