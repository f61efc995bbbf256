/** One request that grows. */
import { basename } from 'node:path';
import { freshName, linear, times, type Scene } from '../scene';
import type { Api } from '../subjects/api';
import {
  CONFIG_MAPS,
  customPath,
  DEFAULT,
  define,
  DEFINITIONS,
  POD_SPEC,
  typeOf,
} from './api-kinds';

type Fields = Readonly<Record<string, unknown>> & { readonly metadata?: object };

const GROUP = 'example.com';
const LISTS = customPath('lists', GROUP);
const POD = `${DEFAULT}/pods/pod`;
const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';
const CONFIG_MAP = { apiVersion: 'v1', kind: 'ConfigMap' };
const LIST_SCHEMA = {
  type: 'array',
  maxItems: 10_000,
  'x-kubernetes-list-type': 'map',
  'x-kubernetes-list-map-keys': ['name'],
  items: {
    type: 'object',
    required: ['name'],
    properties: {
      name: { type: 'string', maxLength: 20 },
      value: { type: 'string', maxLength: 20, default: 'none' },
    },
    'x-kubernetes-validations': [{ rule: 'self.name == oldSelf.name' }],
  },
};

function mapOf<Value>(size: number, value: Value): Record<string, Value> {
  return Object.fromEntries(times(size, (i) => [`k${i}`, value]));
}

function listOf(size: number): readonly object[] {
  const value = freshName();
  return times(size, (i) => ({ name: `k${i}`, value }));
}

function apply(api: Api, path: string, object: Fields, manager = 'bench'): Promise<unknown> {
  const metadata = { name: basename(path), ...object.metadata };
  return api.patch('apply', `${path}?fieldManager=${manager}`, { ...object, metadata });
}

function deploymentOf(env: readonly object[]): Fields {
  const labels = { app: 'app' };
  const spec = { containers: [{ name: 'main', image: 'app', env }] };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** Applies, patches, managers and schemas. */
export const API_REQUEST_SCENES: readonly Scene<Api>[] = [
  {
    things: 'items of a request',
    size: 230,
    setUp: async (api) => {
      await define(api, 'lists', GROUP, LIST_SCHEMA);
      await api.create(`${DEFAULT}/pods`, 'pod', { spec: POD_SPEC });
      await api.create(DEPLOYMENTS, 'patched', deploymentOf([]));
    },
    jobs: {
      'apply labels': linear((api, size) => {
        const metadata = { labels: mapOf(size, freshName()) };
        return apply(api, `${CONFIG_MAPS}/labels`, { ...CONFIG_MAP, metadata });
      }),
      'apply a list': linear((api, size) =>
        apply(api, `${DEPLOYMENTS}/applied`, deploymentOf(listOf(size))),
      ),
      'apply a custom list with rules': linear((api, size) =>
        apply(api, `${LISTS}/list`, { ...typeOf('lists', GROUP), spec: listOf(size) }),
      ),
      'strategic patch of a list': linear((api, size) =>
        api.patch('strategic', `${DEPLOYMENTS}/patched`, deploymentOf(listOf(size))),
      ),
      'strategic patch that repeats a key': linear((api, size) => {
        const containers = times(size, (i) => ({ name: 'main', env: [{ name: `k${i}` }] }));
        const template = { spec: { containers } };
        const path = `${DEPLOYMENTS}/patched?dryRun=All`;
        // The large one is past a limit, so the row measures its refusal.
        return api.patch('strategic', path, { spec: { template } }).catch((error: unknown) => {
          if (!String(error).includes('RequestEntityTooLarge')) throw error;
        });
      }),
      'JSON patch': linear((api, size) => {
        const add = (path: string, value: unknown): object => ({ op: 'add', path, value });
        const adds = times(size, (i) => add(`/metadata/labels/k${i}`, 'value'));
        return api.patch('json', `${POD}?dryRun=All`, [add('/metadata/labels', {}), ...adds]);
      }),
      'create with managers': linear((api, size) => {
        const managedFields = times(size, (i) => ({
          manager: `m${i}`,
          operation: 'Update',
          apiVersion: 'v1',
          fieldsType: 'FieldsV1',
          fieldsV1: { 'f:data': { [`f:k${i}`]: {} } },
        }));
        const data = { text: 'text' };
        return api.create(`${CONFIG_MAPS}?dryRun=All`, 'managers', { data }, { managedFields });
      }),
      'create a CRD with properties': linear(async (api, size) => {
        const name = freshName();
        const properties = mapOf(size, { type: 'string', maxLength: 20 });
        await define(api, name, GROUP, { type: 'object', properties });
        await api.remove(`${DEFINITIONS}/${name}.${GROUP}`);
      }),
    },
  },
  {
    things: 'managers of an object',
    size: 30,
    add: (api, index) =>
      apply(api, `${CONFIG_MAPS}/shared`, { ...CONFIG_MAP, data: { [index]: '' } }, `m${index}`),
    jobs: {
      apply: linear((api) =>
        apply(api, `${CONFIG_MAPS}/shared`, { ...CONFIG_MAP, data: { own: freshName() } }),
      ),
    },
  },
];
