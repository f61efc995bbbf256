/** The paths, objects and jobs that the scenes of the Kubernetes API share. */
import { constant, freshName, type Job, type Scene } from '../scene';
import type { Api } from '../subjects/api';

export const NAMESPACES = '/api/v1/namespaces';
export const DEFAULT = `${NAMESPACES}/default`;
export const CONFIG_MAPS = `${DEFAULT}/configmaps`;
export const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
export const POD_SPEC = { containers: [{ name: 'main', image: 'app' }] };

const ANYTHING = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };

/** Creates and deletes a ConfigMap, which no thing of the scene concerns. */
export const otherWrite: Job<Api> = constant(async (api) => {
  await api.create(CONFIG_MAPS, 'other');
  await api.remove(`${CONFIG_MAPS}/other`);
});

/** A scene of objects in one collection. Its first job creates and deletes one more. */
export function objectScene(
  scene: Omit<Scene<Api>, 'add' | 'jobs'> & Partial<Pick<Scene<Api>, 'jobs'>>,
  collection: string,
  fieldsOf: (name: string) => object = () => ({}),
): Scene<Api> {
  const create = (api: Api, name: string): Promise<unknown> =>
    api.call('POST', collection, { metadata: { name }, ...fieldsOf(name) });
  const addAndRemove = async (api: Api): Promise<void> => {
    const { metadata } = (await create(api, freshName())) as { metadata: { name: string } };
    await api.remove(`${collection}/${metadata.name}`);
  };
  return {
    ...scene,
    add: (api, index) => create(api, `n${index}`),
    jobs: { 'create and delete one': constant(addAndRemove), ...scene.jobs },
  };
}

/** The collection of a custom resource. */
export function customPath(plural: string, group: string): string {
  return `/apis/${group}/v1/namespaces/default/${plural}`;
}

/** Creates a CRD whose kind is its plural in capitals, and waits until it is served. */
export async function define(
  api: Api,
  plural: string,
  group: string,
  spec: object = ANYTHING,
): Promise<void> {
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  const names = { plural, singular: `${plural}-one`, kind: plural.toUpperCase() };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  await api.create(DEFINITIONS, `${plural}.${group}`, {
    spec: { group, names, scope: 'Namespaced', versions },
  });
  await api.until(customPath(plural, group));
}

/** The `apiVersion` and `kind` of a resource from {@link define}. */
export function typeOf(plural: string, group: string): object {
  return { apiVersion: `${group}/v1`, kind: plural.toUpperCase() };
}
