/** Connects the served resources with the definitions of their kinds. */
import { apiVersionOf, type GroupVersionKind } from '../../apiserver/machinery/object';
import type { SchemaNames } from '../../apiserver/schema';
import { definitionName } from './definitions';
import type { FoundResource } from './resources';
import type { Definitions } from './schema-json';
import { splitName, type TypeTable } from './type-table';

/** The package of each API version: `core.v1` for `v1`. */
export function packagesByApiVersion(table: TypeTable): Readonly<Record<string, string>> {
  const packages: Record<string, string> = {};
  for (const [name, { group }] of table.packages) {
    if (group !== undefined) packages[apiVersionOf({ group, version: splitName(name)[1] })] = name;
  }
  return packages;
}

/** The name of a kind's definition. */
export function kindDefinition(table: TypeTable, kind: GroupVersionKind): string {
  const apiVersion = apiVersionOf(kind);
  const packageName = packagesByApiVersion(table)[apiVersion] ?? apiVersion;
  return definitionName(table, `${packageName}.${kind.kind}`);
}

/** The definitions that the OpenAPI operations of a resource refer to. */
export function schemaNames(table: TypeTable): SchemaNames<FoundResource> {
  const nameOf = (kind: GroupVersionKind | undefined): string | undefined =>
    kind && kindDefinition(table, kind);
  return {
    kind: (resource) => kindDefinition(table, resource),
    list: (resource) => nameOf(listKind(resource)),
    subresource: (resource, name) => nameOf(resource.subresourceBodies.get(name)),
  };
}

/** The kinds of a resource, of its list and of its subresources' bodies. */
export function kindsOf(resource: FoundResource): readonly GroupVersionKind[] {
  const kinds = [resource, listKind(resource), ...resource.subresourceBodies.values()];
  return kinds.filter((kind) => kind !== undefined);
}

/** Adds `x-kubernetes-group-version-kind`, by which clients find the schema of a kind. */
export function markKinds(
  definitions: Definitions,
  table: TypeTable,
  resources: readonly FoundResource[],
): void {
  const mark = (name: string, kinds: readonly GroupVersionKind[]): void => {
    const marks = kinds.map(({ group, kind, version }) => ({ group, kind, version }));
    definitions.set(name, { ...definitions.get(name), 'x-kubernetes-group-version-kind': marks });
  };
  for (const kind of resources.flatMap(kindsOf)) mark(kindDefinition(table, kind), [kind]);
  for (const kind of ['APIResourceList', 'Status']) {
    mark(definitionName(table, `meta.v1.${kind}`), [{ group: '', version: 'v1', kind }]);
  }
  const versions = new Map(resources.map((resource) => [apiVersionOf(resource), resource]));
  for (const kind of ['DeleteOptions', 'WatchEvent']) {
    const inEveryVersion = [...versions.values()].map((version) => ({ ...version, kind }));
    mark(definitionName(table, `meta.v1.${kind}`), inEveryVersion);
  }
}

function listKind({ group, version, kind, verbs }: FoundResource): GroupVersionKind | undefined {
  return verbs.includes('list') ? { group, version, kind: `${kind}List` } : undefined;
}
