/** A namespaced CRD and its objects, for tests of custom resources. */
import type { TestBody } from './test-api';

/** Has a minimum, a default, an open object and the fields of a scale. */
export const SCHEMA = {
  type: 'object',
  properties: {
    spec: {
      type: 'object',
      properties: {
        n: { type: 'integer', minimum: 1 },
        color: { type: 'string', default: 'red' },
        replicas: { type: 'integer' },
        open: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
      },
    },
    status: {
      type: 'object',
      properties: { replicas: { type: 'integer' }, selector: { type: 'string' } },
    },
  },
};

/** The storage version. */
export const V1 = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: SCHEMA } };

/** The CRD of widgets in these versions. */
export function widgets(versions: readonly object[] = [V1], names: object = {}): TestBody {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget', shortNames: ['wd'], ...names },
      versions,
    },
  };
}

/** An object of version `v1`. */
export function widget(name: string, spec: object = {}, more: object = {}): TestBody {
  return { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name }, spec, ...more };
}
