/**
 * Turns a backend's discovery documents into resources of aggregated discovery. Every field is
 * copied by its expected type: one malformed value would make clients reject the whole of `/apis`.
 */
import { isTrueAt, objectsAt, textAt, textsAt, valueAt } from '../machinery/fields';
import { isJsonObject } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import type { Backend } from './api-service';

/** Reads an APIGroupDiscoveryList; undefined if the document is something else. */
export function fromAggregated(
  document: Json | undefined,
  { group, version }: Backend,
): readonly JsonObject[] | undefined {
  if (textAt(document, 'kind') !== 'APIGroupDiscoveryList') return undefined;
  const groups = objectsAt(document, 'items');
  const item = groups.find((each) => textAt(each, 'metadata', 'name') === group);
  const served = objectsAt(item, 'versions').find((each) => each['version'] === version);
  return objectsAt(served, 'resources').map(sanitized);
}

/** Reads an APIResourceList, in which `parent/name` is a subresource; undefined if it is none. */
export function fromLegacy(document: Json | undefined): readonly JsonObject[] | undefined {
  if (!isJsonObject(document)) return undefined;
  const parents = new Map<string, { fields: JsonObject; subresources: JsonObject[] }>();
  for (const entry of objectsAt(document, 'resources')) {
    const [resource = '', ...rest] = textAt(entry, 'name').split('/');
    const scope = isTrueAt(entry, 'namespaced') ? 'Namespaced' : 'Cluster';
    const parent = parents.getOrInsert(resource, { fields: { resource, scope }, subresources: [] });
    const fields = { ...entry, responseKind: entry };
    if (rest.length > 0) parent.subresources.push({ ...fields, subresource: rest.join('/') });
    else parent.fields = { ...fields, resource, scope, singularResource: entry['singularName'] };
  }
  return [...parents.values()].map(({ fields, subresources }) =>
    sanitized({ ...fields, subresources }),
  );
}

function sanitized(resource: JsonObject): JsonObject {
  const optional = {
    shortNames: textsAt(resource, 'shortNames'),
    categories: textsAt(resource, 'categories'),
    subresources: objectsAt(resource, 'subresources').map((each) => ({
      subresource: textAt(each, 'subresource'),
      responseKind: responseKind(each),
      verbs: textsAt(each, 'verbs'),
    })),
  };
  return {
    resource: textAt(resource, 'resource'),
    responseKind: responseKind(resource),
    scope: textAt(resource, 'scope'),
    singularResource: textAt(resource, 'singularResource'),
    verbs: textsAt(resource, 'verbs'),
    ...Object.fromEntries(Object.entries(optional).filter(([, list]) => list.length > 0)),
  };
}

function responseKind(resource: JsonObject): JsonObject {
  const kind = valueAt(resource, 'responseKind');
  return {
    group: textAt(kind, 'group'),
    version: textAt(kind, 'version'),
    kind: textAt(kind, 'kind'),
  };
}
