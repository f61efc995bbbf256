/**
 * Selects which requests are audited, and in how much detail, by Kubernetes' audit Policy:
 *
 *   apiVersion: audit.k8s.io/v1
 *   kind: Policy
 *   omitStages: [RequestReceived]
 *   rules:
 *     - level: None
 *       verbs: [get, list, watch]
 *     - level: Request
 *       resources: [{ group: '', resources: [secrets] }]
 *     - level: Metadata
 *
 * The first matching rule decides. A request that matches none is not audited.
 */
import type { AuthorizationAttributes } from '../auth';
import { ConfigError, parseConfig, type ConfigField, type Warn } from '../machinery/config-field';
import { invalidField, requiredField } from '../machinery/field-error';
import { dnsSubdomainProblems } from '../machinery/name-validation';
import type { Builtin } from '../storage';
import { resourceFields, ruleFields } from './rule-fields';
import { checkResources, checkVerbs } from './rule-names';

const LEVELS = ['None', 'Metadata', 'Request', 'RequestResponse'] as const;
const STAGES = ['RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'] as const;

const METADATA_FIELDS = `name generateName namespace selfLink uid resourceVersion generation
  creationTimestamp deletionTimestamp deletionGracePeriodSeconds labels annotations ownerReferences
  finalizers managedFields`.split(/\s+/);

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

interface ResourceRule {
  readonly group: string;
  readonly resources: readonly string[];
  readonly resourceNames: readonly string[];
}

/** An empty list matches everything. */
interface AuditRule {
  readonly decision: AuditDecision;
  readonly users: readonly string[];
  readonly userGroups: readonly string[];
  readonly verbs: readonly string[];
  readonly namespaces: readonly string[];
  readonly resources: readonly ResourceRule[];
  readonly nonResourceUrls: readonly string[];
}

const UNLISTED: AuditDecision = { level: 'None', omitStages: [], omitManagedFields: false };

/** A parsed audit policy. */
export class AuditPolicy {
  readonly #rules: readonly AuditRule[];

  constructor(rules: readonly AuditRule[]) {
    this.#rules = rules;
  }

  /** The decision of the first rule that matches a request. */
  decide(attributes: AuthorizationAttributes): AuditDecision {
    return this.#rules.find((rule) => fits(rule, attributes))?.decision ?? UNLISTED;
  }
}

/** Reads the file; throws a `ConfigError`. Most unknown fields are only warned of. */
export function parseAuditPolicy(
  text: string,
  warn?: Warn,
  builtins: readonly Builtin[] = [],
): AuditPolicy {
  const form = { apiVersion: 'audit.k8s.io/v1', kind: 'Policy' };
  const names = ['metadata', 'rules', 'omitStages', 'omitManagedFields'] as const;
  // A forgotten "- " merges two rules, and the second one's level would count for both.
  const reading = { isLenient: true, rejectsRepeats: true, warn };
  const policy = parseConfig(text, { types: [form], ...reading }, ...names);
  policy.metadata.warnOfOthers(...METADATA_FIELDS);
  const common = {
    omitStages: stagesOf(policy.omitStages),
    omitManagedFields: policy.omitManagedFields.flag() ?? false,
  };
  const rules = policy.rules.items().map((rule) => ruleOf(rule, common, builtins));
  if (rules.length === 0) policy.rules.refuse(requiredField('rules', ''));
  return new AuditPolicy(rules);
}

function ruleOf(
  field: ConfigField,
  common: Omit<AuditDecision, 'level'>,
  builtins: readonly Builtin[],
): AuditRule {
  const rule = ruleFields(field);
  const namespaces = rule.namespaces.texts();
  const resources = rule.resources.items().map((item) => resourceRuleOf(item, builtins));
  const nonResourceUrls = rule.nonResourceURLs.items().map(urlPatternOf);
  if (nonResourceUrls.length > 0 && resources.length + namespaces.length > 0) {
    const why = 'a rule cannot apply to both regular resources and non-resource URLs';
    throw new ConfigError(`${rule.nonResourceURLs.path}: ${why}`);
  }
  checkVerbs(rule.verbs, resources.length + namespaces.length > 0);
  return {
    decision: {
      level: rule.level.choice(LEVELS),
      omitStages: [...common.omitStages, ...stagesOf(rule.omitStages)],
      omitManagedFields: rule.omitManagedFields.flag() ?? common.omitManagedFields,
    },
    users: rule.users.texts(),
    userGroups: rule.userGroups.texts(),
    verbs: rule.verbs.texts(),
    namespaces,
    resources,
    nonResourceUrls,
  };
}

function resourceRuleOf(field: ConfigField, builtins: readonly Builtin[]): ResourceRule {
  const { group, resources, resourceNames } = resourceFields(field);
  const rule = {
    group: groupOf(group),
    resources: resources.texts(),
    resourceNames: resourceNames.texts(),
  };
  if (rule.resourceNames.length > 0 && rule.resources.length === 0) {
    resources.refuse(requiredField(resources.path, 'resourceNames needs at least one resource'));
  }
  checkResources({ group, resources }, rule.group, builtins);
  return rule;
}

function groupOf(field: ConfigField): string {
  if (field.value === undefined || field.value === '') return '';
  const group = field.text();
  if (group === '*' || dnsSubdomainProblems(group).length === 0) return group;
  const detail = 'must be an API group in lower case and without a version, such as "apps"';
  return field.refuse(invalidField(field.path, group, detail));
}

function urlPatternOf(field: ConfigField): string {
  const pattern = field.text();
  if (pattern === '*' || /^\/[^*]*\*?$/.test(pattern)) return pattern;
  const detail = "must start with '/', and may have a '*' only at the end";
  return field.refuse(invalidField(field.path, pattern, detail));
}

function stagesOf(field: ConfigField): readonly AuditStage[] {
  return field.items().map((item) => item.choice(STAGES));
}

function fits(rule: AuditRule, { user, verb, target }: AuthorizationAttributes): boolean {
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
  return resources.length === 0 || resources.some((each) => fitsResource(each, target));
}

function allows(values: readonly string[], value: string): boolean {
  return values.length === 0 || values.includes(value);
}

function fitsUrl(pattern: string, path: string): boolean {
  return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : path === pattern;
}

/** `pods` matches no subresource; `pods/log` one. `*`, `pods/*` and `*&#47;log` are wildcards. */
function fitsResource(
  { group, resources, resourceNames }: ResourceRule,
  target: AuthorizationAttributes['target'] & { readonly kind: 'resource' },
): boolean {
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
