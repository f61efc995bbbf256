/** Turns the permissions that a user needed into RBAC roles and bindings. */
import {
  BOOTSTRAP_CLUSTER_ROLES,
  missingRules,
  parseServiceAccountUser,
  RBAC_GROUP,
  rulesOf,
} from '../../auth';
import type { Permission } from './permission-usage';

/** A rule of a generated role. */
export interface RoleRule {
  apiGroups?: string[];
  resources?: string[];
  resourceNames?: string[];
  nonResourceURLs?: string[];
  verbs: string[];
}

/** A generated role or binding. */
export interface RbacObject {
  apiVersion: string;
  kind: 'ClusterRole' | 'Role' | 'ClusterRoleBinding' | 'RoleBinding';
  metadata: { name: string; namespace?: string };
  rules?: RoleRule[];
  roleRef?: { apiGroup: string; kind: string; name: string };
  subjects?: { apiGroup?: string; kind: string; name: string; namespace?: string }[];
}

/** How the objects are generated. */
export interface RoleOptions {
  readonly user: string;
  readonly name: string;
  /** One ClusterRole, instead of a Role in each namespace. */
  readonly clusterWide: boolean;
}

/** The default roles that every authenticated user has, whose rules need not be generated. */
const PUBLIC_ROLES = ['system:basic-user', 'system:discovery', 'system:public-info-viewer'];

/** A role and its binding for the cluster scope and for each namespace that needs one, sorted. */
export function minimalRoles(used: readonly Permission[], options: RoleOptions): RbacObject[] {
  const publicRules = BOOTSTRAP_CLUSTER_ROLES.filter(({ metadata }) =>
    PUBLIC_ROLES.includes(metadata.name ?? ''),
  ).flatMap((role) => rulesOf(role['rules']));
  const needed = used
    .filter((each) => missingRules(publicRules, rulesOf([{ ...ruleOf(each) }])).length > 0)
    .map((each) => (options.clusterWide ? { ...each, namespace: '' } : each));
  const keyOf = (each: Permission): string => JSON.stringify(ruleOf(each));
  const everywhere = new Set(needed.filter((each) => each.namespace === '').map(keyOf));
  const remaining = needed.filter((each) => each.namespace === '' || !everywhere.has(keyOf(each)));
  return sortedGroups(remaining, (each) => each.namespace).flatMap((permissions) => {
    const rules = mergeBy('resources', mergeBy('verbs', permissions.map(ruleOf)));
    return roleAndBinding(permissions[0].namespace, rules, options);
  });
}

function ruleOf({ verb, group, resource, name, url }: Permission): RoleRule {
  if (url !== '') return { nonResourceURLs: [url], verbs: [verb] };
  const names = name === '' ? {} : { resourceNames: [name] };
  return { apiGroups: [group], resources: [resource], ...names, verbs: [verb] };
}

/** Merges the rules that differ only in one field, which grants nothing new. */
function mergeBy(field: 'verbs' | 'resources', rules: readonly RoleRule[]): RoleRule[] {
  return sortedGroups(rules, (rule) => JSON.stringify({ ...rule, [field]: [] })).map((group) => {
    const values = [...new Set(group.flatMap((rule) => rule[field] ?? []))].sort();
    return values.length === 0 ? group[0] : { ...group[0], [field]: values };
  });
}

function sortedGroups<T>(items: readonly T[], keyOf: (item: T) => string): [T, ...T[]][] {
  const groups = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group);
}

function roleAndBinding(
  namespace: string,
  rules: RoleRule[],
  { user, name }: RoleOptions,
): RbacObject[] {
  const apiVersion = `${RBAC_GROUP}/v1`;
  const kind = namespace === '' ? 'ClusterRole' : 'Role';
  const metadata = namespace === '' ? { name } : { name, namespace };
  const account = parseServiceAccountUser(user);
  const subject =
    account === undefined
      ? { apiGroup: RBAC_GROUP, kind: 'User', name: user }
      : { kind: 'ServiceAccount', ...account };
  const roleRef = { apiGroup: RBAC_GROUP, kind, name };
  return [
    { apiVersion, kind, metadata, rules },
    { apiVersion, kind: `${kind}Binding`, metadata, roleRef, subjects: [subject] },
  ];
}
