/**
 * The committed list of resources, `kubernetes-resources.txt`, which is edited by hand:
 *
 *   version apps/v1
 *   resource deployments Deployment namespaced
 *     scale Scale apiVersion="autoscaling/v1"
 *
 * Without `verbs`, a resource has all of them, and a subresource has get, patch and update. `since`
 * is the first version that serves it by default, and a subresource with a `gate` is served while
 * that is on. `storedAs` names the beta version that discovery's storageVersionHash shows, for all
 * versions or for some.
 */
import { join } from 'node:path';
import type { FeatureGate, KubernetesVersion } from '../../apiserver/features';
import type { GroupVersionKind } from '../../apiserver/machinery/object';
import type { BuiltinResource, BuiltinSubresource, BuiltinVerb } from '../../apiserver/schema';
import { packageRoot } from '../../base/node/package-info';
import { holdsIn, parseAttributes, readLines, type Lifetime } from './table-lines';

/** A resource of the list, as one version has it. */
export interface FoundResource extends Omit<BuiltinResource, 'schema' | 'storageVersionHash'> {
  /** The version in which kube-apiserver stores it. */
  readonly storedVersion: string;
  /** The kinds of the bodies that subresources take. */
  readonly subresourceBodies: ReadonlyMap<string, GroupVersionKind>;
}

interface Attributes extends Lifetime {
  readonly namespaced?: true;
  readonly gate?: FeatureGate;
  readonly verbs?: readonly BuiltinVerb[];
  readonly apiVersion?: string;
  readonly storedAs?: string | Readonly<Partial<Record<KubernetesVersion, string>>>;
}

const LIST_PATH = join(packageRoot(), 'tools', 'generate-api', 'kubernetes-resources.txt');

const SUBRESOURCE_VERBS: readonly BuiltinVerb[] = ['get', 'patch', 'update'];
const ALL_VERBS: readonly BuiltinVerb[] = [
  'create',
  'delete',
  'deletecollection',
  'get',
  'list',
  'patch',
  'update',
  'watch',
];

/** The resources that a version serves. */
export function readResources(version: KubernetesVersion): readonly FoundResource[] {
  const resources: FoundResource[] = [];
  let apiVersion = '';
  let subresources: BuiltinSubresource[] = [];
  let subresourceBodies = new Map<string, GroupVersionKind>();
  for (const line of readLines(LIST_PATH)) {
    const [first, name = '', kindName = '', ...words] = line.split(/ +/);
    const attributes: Attributes = parseAttributes(words);
    if (first === 'version') apiVersion = name;
    if (first !== '') {
      subresources = [];
      subresourceBodies = new Map();
    }
    if (first === 'version' || !holdsIn(attributes, version)) continue;
    const kind = { ...splitApiVersion(attributes.apiVersion ?? apiVersion), kind: kindName };
    const { verbs = first === '' ? SUBRESOURCE_VERBS : ALL_VERBS } = attributes;
    if (first === '') {
      subresources.push({ name, kind, verbs, gate: attributes.gate });
      if (takesBody(kindName, verbs)) subresourceBodies.set(name, kind);
    } else {
      const isNamespaced = attributes.namespaced === true;
      const { storedAs = {} } = attributes;
      const storedVersion =
        typeof storedAs === 'string' ? storedAs : (storedAs[version] ?? kind.version);
      const parts = { verbs, subresources, subresourceBodies };
      resources.push({ ...kind, resource: name, isNamespaced, storedVersion, ...parts });
    }
  }
  return resources;
}

/** The options of a connection, such as PodExecOptions, are in the query. */
function takesBody(kind: string, verbs: readonly BuiltinVerb[]): boolean {
  return !kind.endsWith('Options') && verbs.some((verb) => verb !== 'get');
}

function splitApiVersion(apiVersion: string): Omit<GroupVersionKind, 'kind'> {
  const [version = '', group = ''] = apiVersion.split('/').reverse();
  return { group, version };
}
