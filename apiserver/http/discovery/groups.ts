/** The groups and versions that discovery lists: local resources merged with APIServices. */
import { compareVersions } from '../../crd/schema';
import type { JsonObject } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';

/** A group with its versions, the preferred one first. */
export interface ServedGroup {
  readonly name: string;
  readonly versions: readonly ServedVersion[];
}

/** A version of a group with its local resources, sorted by name. */
export interface ServedVersion {
  readonly version: string;
  readonly resources: readonly ResourceDefinition[];
  readonly remote?: Registration['remote'];
}

/** An APIService. Higher priorities come first. */
export interface Registration {
  readonly group: string;
  readonly version: string;
  readonly groupPriority: number;
  readonly versionPriority: number;
  /** The resources of an aggregated API server, in the format of aggregated discovery. */
  readonly remote?: readonly JsonObject[] | 'stale' | undefined;
}

/** For a CRD whose APIService has not been created yet. */
const UNREGISTERED = { groupPriority: 1_000, versionPriority: 100 };

/** Without registrations, groups and versions keep the order in which they first occur. */
export function servedGroups(
  resources: readonly ResourceDefinition[],
  registrations: readonly Registration[] = [],
): readonly ServedGroup[] {
  type Version = ServedVersion & { readonly resources: ResourceDefinition[] };
  const byName = new Map<string, Map<string, Version>>();
  const put = (group: string, served: Version): void => {
    byName.getOrInsertComputed(group, () => new Map()).set(served.version, served);
  };
  for (const resource of resources) {
    const known = byName.get(resource.group)?.get(resource.version);
    if (known === undefined)
      put(resource.group, { version: resource.version, resources: [resource] });
    else known.resources.push(resource);
  }
  for (const { group, version, remote } of registrations) {
    if (remote !== undefined) put(group, { version, resources: [], remote });
  }
  const groups = [...byName].map(([name, versions]) => ({
    name,
    versions: [...versions.values()],
  }));
  for (const served of groups.flatMap(({ versions }) => versions)) {
    served.resources.sort((a, b) => (a.resource < b.resource ? -1 : 1));
  }
  return registrations.length === 0 ? groups : byPriority(groups, registrations);
}

function byPriority(
  groups: readonly ServedGroup[],
  registrations: readonly Registration[],
): readonly ServedGroup[] {
  const known = new Map(registrations.map((each) => [`${each.group}/${each.version}`, each]));
  const ranked = groups.map(({ name, versions }) => {
    const rank = ({ version }: ServedVersion): typeof UNREGISTERED =>
      known.get(`${name}/${version}`) ?? UNREGISTERED;
    const priority = Math.max(...versions.map((each) => rank(each).groupPriority));
    return {
      name,
      // This group has no APIService, and always comes first.
      priority: name === 'apiregistration.k8s.io' ? Infinity : priority,
      versions: [...versions].sort(
        (a, b) =>
          rank(b).versionPriority - rank(a).versionPriority ||
          compareVersions(a.version, b.version),
      ),
    };
  });
  return ranked.sort((a, b) => b.priority - a.priority || (a.name < b.name ? -1 : 1));
}
