/**
 * Aggregated discovery, which clients use since 1.26: everything under `/api` or `/apis` in one
 * document (K57). A test checks that it matches the legacy documents (T20).
 */
import type { JsonObject } from '../../machinery/object';
import type { ResourceDefinition, SubresourceDefinition } from '../../registry';
import { sortedClauses } from '../encoding/negotiate';
import { servedGroups, type Registration, type ServedGroup, type ServedVersion } from './groups';

/** Versions of `apidiscovery.k8s.io` that are served; they differ in name only. */
export type AggregatedVersion = 'v2' | 'v2beta1';

/** The Content-Type names the document's kind; without it, clients parse the legacy format. */
export function aggregatedContentType(
  version: AggregatedVersion,
  mediaType = 'application/json',
): string {
  return `${mediaType};g=apidiscovery.k8s.io;v=${version};as=APIGroupDiscoveryList`;
}

/** An aggregated document in one encoding. */
export interface AggregatedForm {
  readonly version: AggregatedVersion;
  readonly mediaType: 'application/json' | 'application/yaml';
}

/** The form that the first matching `Accept` clause requests; undefined means legacy. */
export function aggregatedFormOf(accept: string | undefined): AggregatedForm | undefined {
  for (const { type: mediaType, parameters } of sortedClauses(accept ?? '')) {
    if (mediaType !== 'application/json' && mediaType !== 'application/yaml') continue;
    if (!parameters.has('as')) return undefined;
    if (parameters.get('g') !== 'apidiscovery.k8s.io') continue;
    if (parameters.get('as') !== 'APIGroupDiscoveryList') continue;
    const version = parameters.get('v');
    if (version === 'v2' || version === 'v2beta1') return { version, mediaType };
  }
  return undefined;
}

/** The document of `/api` (the core group) or `/apis` (all others). */
export function aggregatedDocument(
  resources: readonly ResourceDefinition[],
  root: 'api' | 'apis',
  version: AggregatedVersion,
  { registrations, metadata }: { registrations: readonly Registration[]; metadata: JsonObject },
): JsonObject {
  const groups = servedGroups(resources, registrations).filter(
    (group) => (group.name === '') === (root === 'api'),
  );
  return {
    kind: 'APIGroupDiscoveryList',
    apiVersion: `apidiscovery.k8s.io/${version}`,
    metadata: {},
    items: groups.map((group) => groupItem(group, metadata)),
  };
}

function groupItem(group: ServedGroup, metadata: JsonObject): JsonObject {
  return {
    metadata: group.name === '' ? metadata : { name: group.name, ...metadata },
    versions: group.versions.map(versionItem),
  };
}

function versionItem({ version, resources, remote }: ServedVersion): JsonObject {
  if (remote === 'stale') return { version, freshness: 'Stale' };
  return { version, resources: remote ?? resources.map(resourceItem), freshness: 'Current' };
}

function resourceItem(resource: ResourceDefinition): JsonObject {
  const { group, version, kind, shortNames, categories, subresources } = resource;
  return {
    resource: resource.resource,
    responseKind: { group, version, kind },
    scope: resource.isNamespaced ? 'Namespaced' : 'Cluster',
    singularResource: resource.singular,
    verbs: resource.verbs,
    ...(shortNames.length === 0 ? {} : { shortNames }),
    ...(categories.length === 0 ? {} : { categories }),
    ...(subresources.length === 0 ? {} : { subresources: subresources.map(subresourceItem) }),
  };
}

function subresourceItem(subresource: SubresourceDefinition): JsonObject {
  const { group, version, kind } = subresource.kind;
  return {
    subresource: subresource.name,
    responseKind: { group, version, kind },
    verbs: subresource.verbs,
  };
}
