/**
 * The fields of an audit rule. Kubernetes ignores an unknown one, so `{level: None, verb: [get]}`
 * turns the whole log off. Here a near miss of a field, or a repeated one, counts as a mistake.
 */
import { isTypoOf } from '../../base/arguments/typos';
import { duplicateName, unknownField, type ConfigField } from '../machinery/config-field';
import type { Mistake } from './mistakes';
import type { AuditRule } from './rule';

const OF_RULE = [
  'level',
  'users',
  'userGroups',
  'verbs',
  'resources',
  'namespaces',
  'nonResourceURLs',
  'omitStages',
  'omitManagedFields',
] as const;
const OF_RESOURCE = ['group', 'resources', 'resourceNames'] as const;

/** What RBAC and audit events call the same things. */
const SYNONYMS: Readonly<Record<string, string>> = {
  users: 'usernames',
  userGroups: 'groups',
  group: 'apiGroups',
};

/** The fields that do not choose requests, so that their loss widens no rule. */
const OF_DECISION: readonly string[] = ['level', 'omitStages', 'omitManagedFields'];

/** An unknown field that resembles a known one. */
export interface NearMiss {
  readonly problem: string;
  readonly meant: string;
}

interface ReadFields<Names extends readonly string[]> {
  readonly fields: Readonly<Record<Names[number], ConfigField>>;
  readonly nearMisses: readonly NearMiss[];
}

/** The fields of an item of `rules`. */
export function ruleFields(rule: ConfigField): ReadFields<typeof OF_RULE> {
  return readFields(rule, OF_RULE, { names: OF_RESOURCE, place: 'in an item of "resources"' });
}

/** The fields of an item of a rule's `resources`. */
export function resourceFields(item: ConfigField): ReadFields<typeof OF_RESOURCE> {
  return readFields(item, OF_RESOURCE, { names: OF_RULE, place: 'beside "level"' });
}

/** `part` is the rule, with only the item of `resources` that has the near misses, if one has. */
export function fieldMistakes(
  nearMisses: readonly NearMiss[],
  rule: AuditRule,
  part: AuditRule,
): readonly Mistake[] {
  return nearMisses.map(({ problem, meant }) => ({
    problem,
    effect: OF_DECISION.includes(meant) ? undefined : { kind: 'widens', rule, part },
  }));
}

/** A forgotten "- " merges two rules, of which each field then has only its last value. */
export function repeatMistakes(paths: readonly string[]): readonly Mistake[] {
  return paths.map((path) => ({
    problem: `${duplicateName(path)}.`,
    effect: /^rules(?!.*\.omit\w+$)/.test(path) ? { kind: 'unknown' } : undefined,
  }));
}

/** `misplaced` has the fields that a wrong indentation moves into this map. */
function readFields<Names extends readonly string[]>(
  map: ConfigField,
  known: Names,
  misplaced: { readonly names: readonly string[]; readonly place: string },
): ReadFields<Names> {
  const unknown = map.names().filter((name) => !known.includes(name));
  const nearMisses = unknown.flatMap((key) => {
    // Without a space after its colon, a value is part of the key.
    const [given = ''] = key.split(/[:=\s]/);
    const isNear = (name: string): boolean =>
      isTypoOf(given, name) || isTypoOf(given, SYNONYMS[name] ?? name);
    const meant = known.find(isNear) ?? misplaced.names.find(isNear);
    if (meant === undefined) return [];
    const why = known.includes(meant) ? `resembles "${meant}"` : `belongs ${misplaced.place}`;
    const problem = `${unknownField(map.field(key).path)} ${why}, and the rule ignores it. Correct or remove it.`;
    return [{ key, meant, problem }];
  });
  // The near misses are left out of the warnings about other unknown fields.
  return {
    fields: map.fields<Names[number]>(...known, ...nearMisses.map(({ key }) => key)),
    nearMisses,
  };
}
