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
import { reportMistakes, type Mistake } from './mistakes';
import {
  fits,
  LEVELS,
  STAGES,
  type AuditDecision,
  type AuditRule,
  type AuditStage,
  type ResourceRule,
} from './rule';
import {
  fieldMistakes,
  repeatMistakes,
  resourceFields,
  ruleFields,
  type NearMiss,
} from './rule-fields';
import { nameMistakes } from './rule-names';

const METADATA_FIELDS = `name generateName namespace selfLink uid resourceVersion generation
  creationTimestamp deletionTimestamp deletionGracePeriodSeconds labels annotations ownerReferences
  finalizers managedFields`.split(/\s+/);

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

/** Reads the file; throws a `ConfigError`, also for a mistake that leaks or loses events. */
export function parseAuditPolicy(
  text: string,
  warn?: Warn,
  builtins: readonly Builtin[] = [],
): AuditPolicy {
  const form = { apiVersion: 'audit.k8s.io/v1', kind: 'Policy' };
  const names = ['metadata', 'rules', 'omitStages', 'omitManagedFields'] as const;
  const repeats: string[] = [];
  const reading = { isLenient: true, onRepeat: (path: string) => void repeats.push(path), warn };
  const policy = parseConfig(text, { types: [form], ...reading }, ...names);
  policy.metadata.warnOfOthers(...METADATA_FIELDS);
  const common = {
    omitStages: stagesOf(policy.omitStages),
    omitManagedFields: policy.omitManagedFields.flag() ?? false,
  };
  const read = policy.rules.items().map((rule) => ruleOf(rule, common, builtins));
  if (read.length === 0) policy.rules.refuse(requiredField('rules', ''));
  const rules = read.map(({ rule }) => rule);
  const mistakes = [...repeatMistakes(repeats), ...read.flatMap((each) => each.mistakes)];
  reportMistakes(mistakes, rules, warn);
  return new AuditPolicy(rules);
}

function ruleOf(
  field: ConfigField,
  common: Omit<AuditDecision, 'level'>,
  builtins: readonly Builtin[],
): { readonly rule: AuditRule; readonly mistakes: readonly Mistake[] } {
  const { fields, nearMisses } = ruleFields(field);
  const namespaces = fields.namespaces.texts();
  const items = fields.resources.items().map(resourceRuleOf);
  const nonResourceUrls = fields.nonResourceURLs.items().map(urlPatternOf);
  if (nonResourceUrls.length > 0 && items.length + namespaces.length > 0) {
    const why = 'a rule cannot apply to both regular resources and non-resource URLs';
    throw new ConfigError(`${fields.nonResourceURLs.path}: ${why}`);
  }
  const rule = {
    decision: {
      level: fields.level.choice(LEVELS),
      omitStages: [...common.omitStages, ...stagesOf(fields.omitStages)],
      omitManagedFields: fields.omitManagedFields.flag() ?? common.omitManagedFields,
    },
    users: fields.users.texts(),
    userGroups: fields.userGroups.texts(),
    verbs: fields.verbs.texts(),
    namespaces,
    resources: items.map(({ item }) => item),
    nonResourceUrls,
  };
  const mistakes = [
    ...fieldMistakes(nearMisses, rule, rule),
    ...items.flatMap((each) =>
      fieldMistakes(each.nearMisses, rule, { ...rule, resources: [each.item] }),
    ),
    ...nameMistakes(rule, field.path, builtins),
  ];
  return { rule, mistakes };
}

function resourceRuleOf(field: ConfigField): {
  readonly item: ResourceRule;
  readonly nearMisses: readonly NearMiss[];
} {
  const { fields, nearMisses } = resourceFields(field);
  const { group, resources, resourceNames } = fields;
  const item = {
    group: groupOf(group),
    resources: resources.texts(),
    resourceNames: resourceNames.texts(),
  };
  if (item.resourceNames.length > 0 && item.resources.length === 0) {
    resources.refuse(requiredField(resources.path, 'resourceNames needs at least one resource'));
  }
  return { item, nearMisses };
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
