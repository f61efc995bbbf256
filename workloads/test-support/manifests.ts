/** Short forms of the objects that the tests of findings create. */
import { APP } from './pods';

export type Manifest = readonly [apiVersion: string, kind: string, name: string, rest: object];

export const template = (spec: object) => ({
  metadata: { labels: { app: 'web' } },
  spec: { containers: [APP], ...spec },
});
export const workload = (kind: string, pod: object = {}, spec: object = {}): Manifest => [
  'apps/v1',
  kind,
  'web',
  { spec: { selector: { matchLabels: { app: 'web' } }, template: template(pod), ...spec } },
];
export const web = (pod?: object, spec?: object) => workload('Deployment', pod, spec);
export const app = (container: object) => ({ containers: [{ ...APP, ...container }] });
export const job = (name: string, pod: object = {}, spec: object = {}): Manifest => [
  'batch/v1',
  'Job',
  name,
  { spec: { template: template({ restartPolicy: 'Never', ...pod }), ...spec } },
];
export const mounting = (source: object) => ({
  ...app({ volumeMounts: [{ name: 'v', mountPath: '/v' }] }),
  volumes: [{ name: 'v', ...source }],
});
export const withClaim = mounting({ persistentVolumeClaim: { claimName: 'data' } });
export const claim = (mode = 'ReadWriteOnce', spec: object = {}): Manifest => [
  'v1',
  'PersistentVolumeClaim',
  'data',
  { spec: { accessModes: [mode], resources: { requests: { storage: '1Gi' } }, ...spec } },
];
export const service = (selector: object, port: object = {}, name = 'web'): Manifest => [
  'v1',
  'Service',
  name,
  { spec: { selector, ports: [{ name: 'http', port: 80, ...port }] } },
];
export const crd = (kind: string, group: string, spec: object = {}): Manifest => {
  const names = { kind, plural: `${kind.toLowerCase()}s` };
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const rest = { spec: { group, scope: 'Namespaced', names, versions, ...spec } };
  return ['apiextensions.k8s.io/v1', 'CustomResourceDefinition', `${names.plural}.${group}`, rest];
};
export const RECREATE = { strategy: { type: 'Recreate' } };
