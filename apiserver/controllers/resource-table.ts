/**
 * The stored resources as controllers see them: each once, however many versions serve it. CRDs
 * change while controllers run, so the table's content can be replaced, which notifies listeners.
 */
import { apiVersionOf, type GroupVersionResource, type ObjectMeta } from '../machinery/object';
import type { ResourceDefinition } from '../registry';

/** All resources whose objects can be listed, watched and deleted. */
export class ResourceTable {
  readonly #listeners = new Set<() => void>();
  #served: readonly ResourceDefinition[] = [];
  #stored: readonly ResourceDefinition[] = [];
  #byKind: ReadonlyMap<string, ResourceDefinition> = new Map();

  constructor(definitions: readonly ResourceDefinition[]) {
    this.replace(definitions);
  }

  /** Replaces the served resources and notifies the listeners. */
  replace(definitions: readonly ResourceDefinition[]): void {
    this.#served = definitions;
    const objects = definitions.filter(
      ({ strategy, verbs }) => strategy.isStored && verbs.includes('delete'),
    );
    const isStoredFormServed = new Set(objects.filter(isServedAsStored).map(segmentOf));
    const seen = new Set<string>();
    this.#stored = objects.filter((each) => {
      // A custom resource may be served in other versions than the one that is stored.
      if (isStoredFormServed.has(each.keySegment)) return isServedAsStored(each);
      return !seen.has(each.keySegment) && seen.add(each.keySegment);
    });
    const bySegment = new Map(this.#stored.map((each) => [each.keySegment, each]));
    this.#byKind = new Map(
      objects.map((each) => [
        kindKey(each.group, each.kind),
        bySegment.get(each.keySegment) ?? each,
      ]),
    );
    for (const listener of this.#listeners) listener();
  }

  /** Each stored resource in one version: its storage version, if that is served. */
  all(): readonly ResourceDefinition[] {
    return this.#stored;
  }

  /** Every served version of every resource, including those that store nothing. */
  served(): readonly ResourceDefinition[] {
    return this.#served;
  }

  /** The resource whose objects have this kind, in whatever version a reference names it. */
  ofKind(apiVersion: string, kind: string): ResourceDefinition | undefined {
    return this.#byKind.get(kindKey(groupOf(apiVersion), kind));
  }

  /** Registers a listener for changes. Returns a function that unregisters it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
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
