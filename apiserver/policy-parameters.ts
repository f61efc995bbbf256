/** How admission finds the parameters of its policies: objects of any kind that is served. */
import type { AdmissionParts } from './admission';
import { collectionPath, type ResourceTable } from './controllers';
import type { Loopback } from './loopback';
import { textAt } from './machinery/fields';
import type { KubernetesObject } from './machinery/object';

/** Reads through the server itself, which knows custom resources as well. */
export function parameterReader(
  loopback: Loopback,
  resources: ResourceTable,
): AdmissionParts['readParameters'] {
  return async (kind, namespace) => {
    const resource = resources.ofKind(textAt(kind, 'apiVersion'), textAt(kind, 'kind'));
    if (resource === undefined) return undefined;
    const [version = '', group = ''] = textAt(kind, 'apiVersion').split('/').reverse();
    const served = { group, version, resource: resource.resource };
    const path = collectionPath(served, resource.isNamespaced ? namespace : '');
    const query = { resourceVersion: '0' };
    const { signal } = new AbortController();
    const list = await loopback.send({ method: 'GET', path, query, signal });
    return (list as unknown as { readonly items: readonly KubernetesObject[] }).items;
  };
}
