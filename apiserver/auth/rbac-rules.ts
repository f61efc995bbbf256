/**
 * RBAC's objects as typed records (rbac.authorization.k8s.io/v1), and whether one rule covers one
 * request (K72). Stored objects are untrusted: anything malformed in them matches nothing.
 */
import type { Json, KubernetesObject } from '../machinery/object';
import type { AuthorizationAttributes, PolicyRule } from './authorizer';
import { objectAt, objectsAt, textAt, textsAt } from '../machinery/fields';

/** The API group of RBAC's own objects. */
export const RBAC_GROUP = 'rbac.authorization.k8s.io';

/** A user, group or service account that a binding applies to. */
export interface Subject {
  readonly kind: string;
  readonly name: string;
  readonly namespace: string;
}

/** Which role a binding grants. */
export interface RoleRef {
  readonly kind: string;
  readonly name: string;
}

/** A RoleBinding or ClusterRoleBinding. */
export interface Binding {
  readonly name: string;
  /** Empty for a ClusterRoleBinding. */
  readonly namespace: string;
  readonly subjects: readonly Subject[];
  readonly roleRef: RoleRef;
}

/** The rules in the `rules` of a Role or ClusterRole. */
export function rulesOf(rules: Json | undefined): readonly PolicyRule[] {
  return objectsAt(rules).map((rule) => ({
    verbs: textsAt(rule, 'verbs'),
    apiGroups: textsAt(rule, 'apiGroups'),
    resources: textsAt(rule, 'resources'),
    resourceNames: textsAt(rule, 'resourceNames'),
    nonResourceURLs: textsAt(rule, 'nonResourceURLs'),
  }));
}

/** A stored binding. */
export function bindingOf(object: KubernetesObject): Binding {
  const roleRef = objectAt(object, 'roleRef');
  return {
    name: object.metadata.name ?? '',
    namespace: object.metadata.namespace ?? '',
    subjects: objectsAt(object, 'subjects').map((subject) => ({
      kind: textAt(subject, 'kind'),
      name: textAt(subject, 'name'),
      namespace: textAt(subject, 'namespace'),
    })),
    roleRef: { kind: textAt(roleRef, 'kind'), name: textAt(roleRef, 'name') },
  };
}

export function ruleAllows(rule: PolicyRule, attributes: AuthorizationAttributes): boolean {
  const { verb, target } = attributes;
  if (!has(rule.verbs, verb)) return false;
  if (target.kind === 'nonResource') {
    return rule.nonResourceURLs.some((url) => urlMatches(url, target.path));
  }
  return (
    has(rule.apiGroups, target.group) &&
    rule.resources.some((name) => resourceMatches(name, target.resource, target.subresource)) &&
    // An empty list means every name; a request without a name matches no named rule.
    (rule.resourceNames.length === 0 || rule.resourceNames.includes(target.name))
  );
}

function has(allowed: readonly string[], wanted: string): boolean {
  return allowed.includes('*') || allowed.includes(wanted);
}

/**
 * Patterns: `pods`, `pods/log`, `*` (everything, including subresources), and a star before
 * `/scale` (that subresource of every resource).
 */
function resourceMatches(pattern: string, resource: string, subresource: string): boolean {
  if (pattern === '*') return true;
  if (subresource === '') return pattern === resource;
  return pattern === `${resource}/${subresource}` || pattern === `*/${subresource}`;
}

/** A path, or a prefix that ends in `*`. */
export function urlMatches(pattern: string, path: string): boolean {
  return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : pattern === path;
}
