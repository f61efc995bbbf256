/**
 * The stored resources as controllers see them: each once, however many versions serve it. CRDs
 * change while controllers run, so their entries can be replaced, which notifies listeners.
 */
import { compareVersions } from '../crd/schema';
import { apiVersionOf, type GroupVersionResource, type ObjectMeta } from '../machinery/object';
import type { ResourceDefinition } from '../registry';

/** The entries of `all` that a change has removed, and those that it has added. */
export type ResourceListener = (
  removed: readonly ResourceDefinition[],
  added: readonly ResourceDefinition[],
) => void;

/** Some served versions, and the resources that store their objects. */
interface Resources {
  readonly served: readonly ResourceDefinition[];
  readonly stored: readonly ResourceDefinition[];
  readonly byKind: ReadonlyMap<string, ResourceDefinition>;
}

const NONE = resourcesOf([]);

/** All resources whose objects can be listed, watched and deleted. */
export class ResourceTable {
  readonly #listeners = new Set<ResourceListener>();
  readonly #builtin: Resources;
  /** By the name of their CRD. */
  readonly #custom = new Map<string, Resources>();
  readonly #customByKind = new Map<string, ResourceDefinition>();
  /** Listed at the first use after a change, so that a change need not read the others. */
  #listed: Pick<Resources, 'served' | 'stored'> | undefined;

  constructor(builtin: readonly ResourceDefinition[]) {
    this.#builtin = resourcesOf(builtin);
  }

  /** Replaces the served versions of one CRD, and notifies the listeners. */
  replace(name: string, versions: readonly ResourceDefinition[]): void {
    const before = this.#custom.get(name) ?? NONE;
    const after = resourcesOf(versions.toSorted(inDiscoveryOrder));
    if (versions.length === 0) this.#custom.delete(name);
    else this.#custom.set(name, after);
    for (const [kind, resource] of before.byKind) {
      // Another CRD may have taken the kind already.
      if (this.#customByKind.get(kind) === resource) this.#customByKind.delete(kind);
    }
    for (const [kind, resource] of after.byKind) this.#customByKind.set(kind, resource);
    this.#listed = undefined;
    for (const listener of this.#listeners) listener(before.stored, after.stored);
  }

  /** Each stored resource in one version: its storage version, if that is served. */
  all(): readonly ResourceDefinition[] {
    return this.#list().stored;
  }

  /** Every served version of every resource, including those that store nothing. */
  served(): readonly ResourceDefinition[] {
    return this.#list().served;
  }

  /** The resource whose objects have this kind, in whatever version a reference names it. */
  ofKind(apiVersion: string, kind: string): ResourceDefinition | undefined {
    const key = kindKey(groupOf(apiVersion), kind);
    return this.#customByKind.get(key) ?? this.#builtin.byKind.get(key);
  }

  /** Registers a listener for changes. Returns a function that unregisters it. */
  onChange(listener: ResourceListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #list(): Pick<Resources, 'served' | 'stored'> {
    const list = (part: 'served' | 'stored'): readonly ResourceDefinition[] => {
      const custom = [...this.#custom.values()].flatMap((each) => each[part]);
      return [...this.#builtin[part], ...custom.sort(inDiscoveryOrder)];
    };
    return (this.#listed ??= { served: list('served'), stored: list('stored') });
  }
}

function resourcesOf(served: readonly ResourceDefinition[]): Resources {
  const objects = served.filter(
    ({ strategy, verbs }) => strategy.isStored && verbs.includes('delete'),
  );
  const isStoredFormServed = new Set(objects.filter(isServedAsStored).map(segmentOf));
  const seen = new Set<string>();
  const stored = objects.filter((each) => {
    // A custom resource may be served in other versions than the one that is stored.
    if (isStoredFormServed.has(each.keySegment)) return isServedAsStored(each);
    return !seen.has(each.keySegment) && seen.add(each.keySegment);
  });
  const bySegment = new Map(stored.map((each) => [each.keySegment, each]));
  const byKind = new Map(
    objects.map((each) => [kindKey(each.group, each.kind), bySegment.get(each.keySegment) ?? each]),
  );
  return { served, stored, byKind };
}

/** The order of custom resources: by group, the newest version first. */
function inDiscoveryOrder(a: ResourceDefinition, b: ResourceDefinition): number {
  if (a.group !== b.group) return a.group < b.group ? -1 : 1;
  return compareVersions(a.version, b.version) || (a.resource < b.resource ? -1 : 1);
}

/**
 * The query of a read that needs only identity, owners and finalizers, which no conversion can
 * change. Custom resources come in the version that they are stored in, without a webhook call.
 */
export const UNCONVERTED = { unconverted: 'true' } as const;

/** Whether writes of a resource may wait for a conversion webhook. */
export function hasConversionWebhook({ custom }: ResourceDefinition): boolean {
  return custom?.hasConversionWebhook === true;
}

/** The work queue lane for writes of these resources: one for each set of conversion webhooks. */
export function laneOf(resources: readonly ResourceDefinition[]): string | undefined {
  const segments = new Set(resources.filter(hasConversionWebhook).map(segmentOf));
  return segments.size === 0 ? undefined : [...segments].sort().join();
}

/** The URL path of a collection. Without a namespace, it is cluster-wide. */
export function collectionPath(resource: GroupVersionResource, namespace = ''): string {
  const root = resource.group === '' ? '/api' : '/apis';
  const place = namespace === '' ? '' : `/namespaces/${namespace}`;
  return `${root}/${apiVersionOf(resource)}${place}/${resource.resource}`;
}

/** The URL path of an object. */
export function objectPath(
  resource: GroupVersionResource,
  { namespace, name = '' }: Pick<ObjectMeta, 'namespace' | 'name'>,
): string {
  return `${collectionPath(resource, namespace)}/${encodeURIComponent(name)}`;
}

/** The group of an `apiVersion`: empty for `v1`. */
export function groupOf(apiVersion: string): string {
  const slash = apiVersion.indexOf('/');
  return slash === -1 ? '' : apiVersion.slice(0, slash);
}

/** Names a kind in all its versions. */
export function kindKey(group: string, kind: string): string {
  return `${group}/${kind}`;
}

function segmentOf({ keySegment }: ResourceDefinition): string {
  return keySegment;
}

function isServedAsStored(definition: ResourceDefinition): boolean {
  const { group, version, storageGroup = group, storageVersion } = definition;
  return group === storageGroup && version === storageVersion;
}
