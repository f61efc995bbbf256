/** One request that removes many objects. */
import { consuming, expectCount, freshName, type Job, type Scene } from '../scene';
import type { Api, Body } from '../subjects/api';
import { CONFIG_MAPS, customPath, define, DEFINITIONS, NAMESPACES, typeOf } from './api-kinds';

function createOwned(api: Api, owners: readonly Body[]): Promise<Body> {
  const ownerReferences = owners.map(({ metadata: { name, uid } }) => {
    return { apiVersion: 'v1', kind: 'ConfigMap', name, uid, blockOwnerDeletion: true };
  });
  return api.create(CONFIG_MAPS, freshName(), {}, { ownerReferences });
}

function pathOf({ metadata }: Body): string {
  return `${CONFIG_MAPS}/${metadata.name}`;
}

/** Deletes the first of a chain, in which each object owns the next. */
function deleteChain(policy: string): Job<Api> {
  return consuming(async (api, size) => {
    const first = await createOwned(api, []);
    let last = first;
    for (let i = 0; i < size; i++) last = await createOwned(api, [last]);
    return () => api.remove(pathOf(first), policy).then(() => api.untilGone(pathOf(last)));
  });
}

function deleteOwner(policy: string): Job<Api> {
  return consuming(async (api, size) => {
    const owner = await createOwned(api, []);
    await api.createAll(size, () => createOwned(api, [owner]));
    return () => api.remove(pathOf(owner), policy);
  });
}

/** Garbage collection, and the deletion of namespaces, collections and CRDs. */
export const API_DELETION_SCENES: readonly Scene<Api>[] = [
  {
    things: 'chained owners',
    size: 200,
    jobs: {
      'delete in the background': deleteChain('Background'),
      'delete in the foreground': deleteChain('Foreground'),
    },
  },
  {
    things: 'dependents',
    size: 130,
    jobs: {
      'delete the owner in the foreground': deleteOwner('Foreground'),
      'orphan them': deleteOwner('Orphan'),
    },
  },
  {
    things: 'objects to delete',
    size: 170,
    jobs: {
      'with their namespace': consuming(async (api, size) => {
        const path = `${NAMESPACES}/${(await api.create(NAMESPACES, freshName())).metadata.name}`;
        await api.createAll(size, (i) => api.create(`${path}/secrets`, `n${i}`));
        return () => api.remove(path);
      }),
      'as a collection': consuming(async (api, size) => {
        const path = `${NAMESPACES}/default/secrets`;
        await api.createAll(size, (i) => api.create(path, `n${i}`));
        return async () => expectCount((await api.call('DELETE', path)).items?.length, size);
      }),
      'with their CRD': consuming(async (api, size) => {
        const names = [freshName(), 'example.com'] as const;
        await define(api, ...names);
        await api.createAll(size, (i) =>
          api.create(customPath(...names), `n${i}`, typeOf(...names)),
        );
        return () => api.remove(`${DEFINITIONS}/${names.join('.')}`);
      }),
    },
  },
];
