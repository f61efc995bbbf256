/** The names that configuration files are checked against. */
import type { BuiltinResource } from '../../apiserver/schema';
import { readApiFile } from '../../base/node';

/** A table of `resources.json`. That of another version is a merge patch of the default one's. */
interface ResourceTable {
  readonly resources?: Readonly<Record<string, Partial<BuiltinResource> | null>>;
  readonly others?: Readonly<Record<string, ResourceTable>>;
}

/** The resources of all Kubernetes versions: the cluster's is not known yet, and may move up. */
export function readBuiltinResources(): readonly BuiltinResource[] {
  const table = JSON.parse(readApiFile('resources.json')) as ResourceTable;
  return [table, ...Object.values(table.others ?? {})]
    .flatMap(({ resources = {} }) => Object.values(resources))
    .filter((each): each is BuiltinResource => each?.resource !== undefined);
}
