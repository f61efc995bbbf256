/** A rule of an audit policy, and the requests that it matches. */
import type { AuthorizationAttributes } from '../auth';

/** From the least detail to the most. */
export const LEVELS = ['None', 'Metadata', 'Request', 'RequestResponse'] as const;
/** In the order of their events. */
export const STAGES = ['RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'] as const;

/** How much of a request is logged. */
export type AuditLevel = (typeof LEVELS)[number];

/** The point in a request's handling at which an event is logged. */
export type AuditStage = (typeof STAGES)[number];

/** How a policy says to audit a request. */
export interface AuditDecision {
  readonly level: AuditLevel;
  readonly omitStages: readonly AuditStage[];
  readonly omitManagedFields: boolean;
}

/** An item of a rule's `resources`. */
export interface ResourceRule {
  readonly group: string;
  readonly resources: readonly string[];
  readonly resourceNames: readonly string[];
}

/** An empty list matches everything. */
export interface AuditRule {
  readonly decision: AuditDecision;
  readonly users: readonly string[];
  readonly userGroups: readonly string[];
  readonly verbs: readonly string[];
  readonly namespaces: readonly string[];
  readonly resources: readonly ResourceRule[];
  readonly nonResourceUrls: readonly string[];
}

type Target = Readonly<Record<'group' | 'resource' | 'subresource' | 'name', string>>;

/** Whether a rule matches a request. */
export function fits(rule: AuditRule, { user, verb, target }: AuthorizationAttributes): boolean {
  if (!allows(rule.users, user.name) || !allows(rule.verbs, verb)) return false;
  const { userGroups, namespaces, resources, nonResourceUrls } = rule;
  if (userGroups.length > 0 && !userGroups.some((group) => user.groups.includes(group))) {
    return false;
  }
  if (target.kind === 'nonResource') {
    if (namespaces.length + resources.length > 0) return false;
    return nonResourceUrls.length === 0 || nonResourceUrls.some((url) => fitsUrl(url, target.path));
  }
  if (nonResourceUrls.length > 0 || !allows(namespaces, target.namespace)) return false;
  return fitsResources(rule, target);
}

/** Whether a rule's `resources` match an object. */
export function fitsResources({ resources }: AuditRule, target: Target): boolean {
  return resources.length === 0 || resources.some((each) => fitsResource(each, target));
}

/** Whether one of a rule's lists matches a value. */
export function allows(values: readonly string[], value: string): boolean {
  return values.length === 0 || values.includes(value);
}

function fitsUrl(pattern: string, path: string): boolean {
  return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : path === pattern;
}

/** `pods` matches no subresource; `pods/log` one. `*`, `pods/*` and `*&#47;log` are wildcards. */
function fitsResource({ group, resources, resourceNames }: ResourceRule, target: Target): boolean {
  if (group !== '*' && group !== target.group) return false;
  if (resources.length === 0) return true;
  if (!allows(resourceNames, target.name)) return false;
  const { resource, subresource } = target;
  const names =
    subresource === ''
      ? ['*', resource, `${resource}/*`]
      : ['*', `${resource}/${subresource}`, `${resource}/*`, `*/${subresource}`];
  return names.some((name) => resources.includes(name));
}
