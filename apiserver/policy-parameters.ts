/** How admission finds the parameters of its policies: objects of any kind that is served. */
import type { AdmissionParts, ParameterQuery } from './admission';
import { collectionPath, type ResourceTable } from './controllers';
import type { Loopback } from './loopback';
import { objectsAt, textAt, withoutFields } from './machinery/fields';
import type { LabelRequirement } from './machinery/label-selector';
import { requirementsOf } from './machinery/match-labels';
import { apiVersionOf, type JsonObject, type KubernetesObject } from './machinery/object';
import { isApiError } from './machinery/status';
import type { ResourceDefinition } from './registry';

const FROM_CACHE = { resourceVersion: '0' };

/** Reads through the server itself, which knows custom resources as well. */
export function parameterParts(
  loopback: Loopback,
  resources: ResourceTable,
): Pick<AdmissionParts, 'isKindServed' | 'readParameters'> {
  const resourceOf = (kind: JsonObject): ResourceDefinition | undefined => {
    const apiVersion = textAt(kind, 'apiVersion');
    const name = textAt(kind, 'kind');
    return resources
      .served()
      .find((each) => each.kind === name && apiVersionOf(each) === apiVersion);
  };
  return {
    isKindServed: (kind) => resourceOf(kind) !== undefined,
    async readParameters(kind, namespace, query = {}) {
      const resource = resourceOf(kind);
      if (resource === undefined) return undefined;
      const path = collectionPath(resource, resource.isNamespaced ? namespace : '');
      const objects = (await read(loopback, path, query)) as readonly KubernetesObject[];
      return resource.custom ? objects : objects.map(asInInformer);
    },
  };
}

async function read(
  loopback: Loopback,
  collection: string,
  { name = '', selector }: ParameterQuery,
): Promise<readonly JsonObject[]> {
  const { signal } = new AbortController();
  if (name === '') {
    const labelSelector = (requirementsOf(selector) ?? []).map(requirementText).join();
    const query = { ...FROM_CACHE, labelSelector };
    const list = await loopback.send({ method: 'GET', path: collection, query, signal });
    return objectsAt(list, 'items');
  }
  const path = `${collection}/${encodeURIComponent(name)}`;
  // The cache may lack a parameter that was created a moment ago.
  for (const query of [FROM_CACHE, {}]) {
    try {
      return [(await loopback.send({ method: 'GET', path, query, signal })) as JsonObject];
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }
  return [];
}

function requirementText({ key, operator, values }: LabelRequirement): string {
  if (operator === 'exists') return key;
  if (operator === 'doesNotExist') return `!${key}`;
  return `${key} ${operator.toLowerCase()} (${values.join()})`;
}

/** kube-apiserver's informers hold built-in objects without their type and field managers. */
function asInInformer(object: KubernetesObject): KubernetesObject {
  const metadata = withoutFields(object.metadata, 'managedFields');
  return { ...withoutFields(object, 'apiVersion', 'kind'), metadata };
}
