/**
 * Builders for RBAC objects, which take lists as space-separated strings. Lists are sorted as in
 * Kubernetes' defaults, so that the objects look the same.
 */
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { RBAC_GROUP } from '../rbac-rules';

const LABELS = { 'kubernetes.io/bootstrapping': 'rbac-defaults' };
const ANNOTATIONS = { 'rbac.authorization.kubernetes.io/autoupdate': 'true' };
const API_VERSION = `${RBAC_GROUP}/v1`;

/** The read verbs. */
export const READ = 'get list watch';
/** The write verbs. */
export const WRITE = 'create delete deletecollection patch update';

/** A rule about resources of one group; the core group is empty. */
export function rule(verbs: string, group: string, resources: string): JsonObject {
  return { verbs: words(verbs), apiGroups: [group], resources: words(resources) };
}

/** Copies a rule, with `groups` as its API groups. */
export function inGroups(groups: readonly string[], ofOne: JsonObject): JsonObject {
  return { ...ofOne, apiGroups: [...groups].sort() };
}

/** Restricts a rule to objects with these names. */
export function named(names: string, ofAll: JsonObject): JsonObject {
  return { ...ofAll, resourceNames: words(names) };
}

/** A rule that allows GET on non-resource paths. */
export function paths(urls: string): JsonObject {
  return { verbs: ['get'], nonResourceURLs: words(urls) };
}

/** Writing events, which every component does. */
export const EVENTS = inGroups(['', 'events.k8s.io'], rule('create patch update', '', 'events'));

export function clusterRole(
  name: string,
  rules: readonly JsonObject[],
  labels: Readonly<Record<string, string>> = {},
): KubernetesObject {
  return { ...head('ClusterRole', { name, labels }), rules };
}

/** A ClusterRole that aggregates the roles with a label. A controller fills in its rules. */
export function aggregatedRole(
  name: string,
  label: string,
  labels: Readonly<Record<string, string>> = {},
): KubernetesObject {
  const clusterRoleSelectors = [{ matchLabels: { [label]: 'true' } }];
  return {
    ...head('ClusterRole', { name, labels }),
    aggregationRule: { clusterRoleSelectors },
    rules: [],
  };
}

export function role(
  namespace: string,
  name: string,
  rules: readonly JsonObject[],
): KubernetesObject {
  return { ...head('Role', { name, namespace }), rules };
}

/** Binds a ClusterRole of the same name in the whole cluster. */
export function clusterRoleBinding(
  name: string,
  subjects: readonly JsonObject[],
): KubernetesObject {
  return { ...head('ClusterRoleBinding', { name }), roleRef: refTo('ClusterRole', name), subjects };
}

/** Binds a Role in its namespace. */
export function roleBinding(
  namespace: string,
  { name, role: roleName = name }: { readonly name: string; readonly role?: string },
  subjects: readonly JsonObject[],
): KubernetesObject {
  const roleRef = refTo('Role', roleName);
  return { ...head('RoleBinding', { name, namespace }), roleRef, subjects };
}

/** A group as a subject. */
export function group(name: string): JsonObject {
  return { apiGroup: RBAC_GROUP, kind: 'Group', name };
}

/** A user as a subject. */
export function user(name: string): JsonObject {
  return { apiGroup: RBAC_GROUP, kind: 'User', name };
}

/** A service account of `kube-system` as a subject. */
export function systemAccount(name: string): JsonObject {
  return { kind: 'ServiceAccount', name, namespace: 'kube-system' };
}

function head(
  kind: string,
  metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
  },
): KubernetesObject {
  const labels = { ...LABELS, ...metadata.labels };
  return {
    apiVersion: API_VERSION,
    kind,
    metadata: { ...metadata, labels, annotations: ANNOTATIONS },
  };
}

function refTo(kind: string, name: string): JsonObject {
  return { apiGroup: RBAC_GROUP, kind, name };
}

function words(text: string): readonly string[] {
  return text.split(' ').sort();
}
