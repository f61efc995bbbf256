/**
 * The fields of an audit rule. Kubernetes ignores an unknown one, so `{level: None, verb: [get]}`
 * turns the whole log off. Here a near miss is an error, and any other unknown field a warning.
 */
import { isTypoOf } from '../../base/arguments/typos';
import type { ConfigField } from '../machinery/config-field';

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

type Fields<Names extends readonly string[]> = Readonly<Record<Names[number], ConfigField>>;

/** The fields of an item of `rules`. Throws a `ConfigError` for a near miss. */
export function ruleFields(rule: ConfigField): Fields<typeof OF_RULE> {
  rejectNearMisses(rule, OF_RULE, { names: OF_RESOURCE, place: 'in an item of "resources"' });
  return rule.fields(...OF_RULE);
}

/** The fields of an item of a rule's `resources`. Throws a `ConfigError` for a near miss. */
export function resourceFields(item: ConfigField): Fields<typeof OF_RESOURCE> {
  rejectNearMisses(item, OF_RESOURCE, { names: OF_RULE, place: 'beside "level"' });
  return item.fields(...OF_RESOURCE);
}

/** `misplaced` has the fields that a wrong indentation moves into this map. */
function rejectNearMisses(
  map: ConfigField,
  known: readonly string[],
  misplaced: { readonly names: readonly string[]; readonly place: string },
): void {
  for (const key of map.names().filter((name) => !known.includes(name))) {
    const reject = (why: string): never =>
      map.field(key).refuseName(`${why}, and the rule would ignore it. Correct or remove it`);
    // Without a space after its colon, a value is part of the key.
    const [given = ''] = key.split(/[:=\s]/);
    const isNear = (name: string): boolean =>
      isTypoOf(given, name) || isTypoOf(given, SYNONYMS[name] ?? name);
    const meant = known.find(isNear);
    if (meant !== undefined) reject(`resembles "${meant}"`);
    if (misplaced.names.some(isNear)) reject(`belongs ${misplaced.place}`);
  }
}
