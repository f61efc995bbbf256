/**
 * The verbs, groups and resources of an audit rule. A misspelled one matches nothing, so a later
 * rule would decide, and might log the values of Secrets. Other servers and CRDs have names of
 * their own, so only a near miss of a built-in name is an error.
 */
import { isTypoOf } from '../../base/arguments/typos';
import type { ConfigField } from '../machinery/config-field';
import { invalidField } from '../machinery/field-error';
import { groupResourceName } from '../machinery/object';
import { isNearMiss, type Builtin } from '../storage';

const VERBS = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete', 'deletecollection'];
/** The verbs that only non-resource URLs have, each with its name for a resource. */
const METHODS = new Map([
  ['post', 'create'],
  ['put', 'update'],
  ['head', 'get'],
]);

/** Throws a `ConfigError` for a near miss. `isOfResources`: the rule matches no other URLs. */
export function checkVerbs(field: ConfigField, isOfResources: boolean): void {
  const verbs = field.texts();
  for (const item of field.items()) {
    const verb = item.text();
    if (verb === '*') refuse(item, 'For all verbs, leave "verbs" out');
    const known = [...VERBS, ...METHODS.keys()].find((each) => isTypoOf(verb, each));
    if (known === undefined) continue;
    const meant = isOfResources ? (METHODS.get(known) ?? known) : known;
    const isBesideItsVerb = verb === known && verbs.includes(meant);
    if (verb !== meant && !isBesideItsVerb) reject(item, `"${meant}"`);
  }
}

/** Throws a `ConfigError` for a near miss in an item of a rule's `resources`. */
export function checkResources(
  fields: { readonly group: ConfigField; readonly resources: ConfigField },
  group: string,
  builtins: readonly Builtin[],
): void {
  const meantGroup = groupMeantBy(group, builtins);
  if (meantGroup !== undefined) reject(fields.group, `"${meantGroup}"`);
  for (const item of fields.resources.items()) {
    const [resource = ''] = item.text().split('/');
    const isInGroup = (each: Builtin): boolean => group === '*' || each.group === group;
    const namesakes = builtins.filter((each) => each.resource === resource);
    if (resource === '*' || namesakes.some(isInGroup)) continue;
    const misplaced = builtins.some(isInGroup) ? namesakes[0] : undefined;
    const meant = resourceMeantBy(resource, group, builtins) ?? misplaced;
    if (meant !== undefined) reject(item, `"${meant.resource}" in the group "${meant.group}"`);
  }
}

function groupMeantBy(group: string, builtins: readonly Builtin[]): string | undefined {
  if (group === '*' || builtins.some((each) => each.group === group)) return undefined;
  if (/^v\d+$/.test(group)) return '';
  // A CRD's group has a dot.
  const isTypo = (each: Builtin): boolean => !group.includes('.') && isTypoOf(group, each.group);
  return builtins.find((each) => isTypo(each) || isNearMiss(`*.${group}`, each))?.group;
}

function resourceMeantBy(
  given: string,
  group: string,
  builtins: readonly Builtin[],
): Builtin | undefined {
  // As in `secrets.v1`, or in a list that was quoted as one string.
  const [resource = ''] = given.toLowerCase().split(/[.,\s]/);
  if (group !== '*') {
    return builtins.find((each) => isNearMiss(groupResourceName({ group, resource }), each));
  }
  // A custom resource may be one letter from a built-in one.
  return builtins.find((each) => [each.resource, each.kind.toLowerCase()].includes(resource));
}

function reject(field: ConfigField, meant: string): never {
  return refuse(field, `Did you mean ${meant}?`);
}

function refuse(field: ConfigField, remedy: string): never {
  const detail = `matches no request, so a later rule would decide. ${remedy}`;
  return field.refuse(invalidField(field.path, field.text(), detail));
}
