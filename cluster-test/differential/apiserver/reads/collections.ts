/** What the real server lists, and by which fields it selects. keelson is not asked. */
import {
  isTrueAt,
  objectAt,
  objectsAt,
  textAt,
  textsAt,
} from '../../../../apiserver/machinery/fields';
import { isJsonObject } from '../../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import type { Connection } from './connection';

/** A resource in one group version. */
export interface Collection {
  /** The group version's path, such as `/apis/apps/v1`. */
  readonly prefix: string;
  readonly resource: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
}

/** A collection whose fields were tried. */
export interface ProbedCollection extends Collection {
  readonly offered: readonly string[];
  readonly rejected: readonly string[];
  /** The offered fields that are empty in every object. */
  readonly unfilled: readonly string[];
}

/** Tried on every kind, since a selectable field need not be a path of the schema. */
const OTHER_CANDIDATES = `name namespace source type reason metadata.name metadata.namespace
  metadata.uid spec.host status.successful status.replicas status.phase`.split(/\s+/);

/** The path of a collection, across all namespaces unless one is given. */
export function pathOf({ prefix, resource }: Collection, namespace?: string): string {
  return `${prefix}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${resource}`;
}

/** Everything that can be watched, in a fixed order. */
export async function discoverCollections(real: Connection): Promise<readonly Collection[]> {
  const versions = objectsAt(await real.json('/apis'), 'groups')
    .flatMap((group) => objectsAt(group, 'versions'))
    .map((version) => `/apis/${textAt(version, 'groupVersion')}`);
  const collections: Collection[] = [];
  for (const prefix of ['/api/v1', ...versions.sort()]) {
    const watched = objectsAt(await real.json(prefix), 'resources')
      .filter((each) => textsAt(each, 'verbs').includes('watch'))
      .map((each) => ({
        prefix,
        resource: textAt(each, 'name'),
        kind: textAt(each, 'kind'),
        isNamespaced: isTrueAt(each, 'namespaced'),
      }));
    collections.push(...watched.sort((a, b) => (a.resource < b.resource ? -1 : 1)));
  }
  return collections;
}

/** The dotted paths of a schema, down to `depth` names. Metadata and templates are left out. */
function pathsOf(schemas: JsonObject, schema: Json | undefined, depth: number): string[] {
  const reference = textAt(objectsAt(schema, 'allOf')[0] ?? schema, '$ref').replace(/.*\//, '');
  const properties = objectAt(schemas[reference] ?? schema, 'properties');
  return Object.entries(properties).flatMap(([name, child]) => {
    const isLeaf = depth === 1 || /^metadata$|template$/i.test(name);
    const below = isLeaf ? [] : pathsOf(schemas, child, depth - 1);
    return [name, ...below.map((path) => `${name}.${path}`)];
  });
}

function isSchemaOf({ prefix, kind }: Collection, schema: Json | undefined): boolean {
  return (
    isJsonObject(schema) &&
    objectsAt(schema['x-kubernetes-group-version-kind']).some(
      (each) => each['kind'] === kind && prefix.endsWith(`/${textAt(each, 'version')}`),
    )
  );
}

/** Selects by every path of each kind's OpenAPI schema, and notes which the server accepts. */
export async function probeFields(
  real: Connection,
  collections: readonly Collection[],
): Promise<readonly ProbedCollection[]> {
  const documents = new Map<string, JsonObject>();
  const probed: ProbedCollection[] = [];
  for (const collection of collections) {
    const { prefix } = collection;
    const schemas =
      documents.get(prefix) ??
      objectAt(await real.json(`/openapi/v3${prefix}`), 'components', 'schemas');
    documents.set(prefix, schemas);
    const schema = Object.values(schemas).find((each) => isSchemaOf(collection, each));
    if (schema === undefined) throw new Error(`${pathOf(collection)} has no OpenAPI schema`);
    const candidates = [...new Set([...OTHER_CANDIDATES, ...pathsOf(schemas, schema, 3)])];
    probed.push(await probe(real, collection, candidates));
  }
  return probed;
}

async function probe(
  real: Connection,
  collection: Collection,
  candidates: readonly string[],
): Promise<ProbedCollection> {
  const responses = await Promise.all(
    candidates.map((field) => real.send(`${pathOf(collection)}?limit=1&fieldSelector=${field}!=`)),
  );
  const isEmpty = (text = ''): boolean => text.includes('"items":[]');
  return {
    ...collection,
    offered: candidates.filter((_, i) => responses[i]?.code === 200),
    rejected: candidates.filter((_, i) => responses[i]?.code !== 200),
    unfilled: candidates.filter((_, i) => isEmpty(responses[i]?.text)),
  };
}
