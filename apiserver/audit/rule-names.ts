/**
 * The verbs, groups and resources of an audit rule. A misspelled one matches nothing, so a later
 * rule would decide, and might log the values of Secrets. Other servers and CRDs have names of
 * their own, so only a near miss of a built-in name counts as a mistake.
 */
import { isTypoOf, misspelledName } from '../../base/arguments/typos';
import { groupResourceName } from '../machinery/object';
import { isNearMiss, type Builtin } from '../storage';
import type { Mistake } from './mistakes';
import type { AuditRule, ResourceRule } from './rule';

const VERBS = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete', 'deletecollection'];
/** The verbs that only non-resource URLs have, each with its name for a resource. */
const METHODS = new Map([
  ['post', 'create'],
  ['put', 'update'],
  ['head', 'get'],
]);

/** What a part of a rule was meant to be, and what is wrong with it. */
interface Correction<T> {
  readonly meant: readonly T[];
  readonly problems: readonly string[];
}

/** One mistake for all near misses of a rule, because it may take several corrections to match. */
export function nameMistakes(
  rule: AuditRule,
  path: string,
  builtins: readonly Builtin[],
): readonly Mistake[] {
  const verbs = correctVerbs(rule, path);
  const items = rule.resources.map((item, i) =>
    correctItem(item, `${path}.resources[${i}]`, builtins),
  );
  const users = correctWildcard(rule.users, path, 'users');
  const groups = correctWildcard(rule.userGroups, path, 'userGroups');
  const namespaces = correctWildcard(rule.namespaces, path, 'namespaces');
  const problems = [verbs, users, groups, namespaces, ...items].flatMap((each) => each.problems);
  if (problems.length === 0) return [];
  const meant = {
    ...rule,
    verbs: verbs.meant,
    users: users.meant,
    userGroups: groups.meant,
    namespaces: namespaces.meant,
    resources: items.flatMap((each) => each.meant),
  };
  return [{ problem: problems.join(' '), effect: { kind: 'narrows', rule, meant } }];
}

/** In these fields `*` is only a name. */
function correctWildcard(
  names: readonly string[],
  path: string,
  field: string,
): Correction<string> {
  if (!names.includes('*')) return { meant: names, problems: [] };
  const remedy = `To match all, leave "${field}" out.`;
  return { meant: [], problems: [problemOf(`${path}.${field}`, '*', remedy)] };
}

function correctVerbs(
  { verbs, resources, namespaces }: AuditRule,
  path: string,
): Correction<string> {
  if (verbs.includes('*')) return correctWildcard(verbs, path, 'verbs');
  const isOfResources = resources.length + namespaces.length > 0;
  const problems: string[] = [];
  const meant = verbs.map((verb) => {
    const spelled = misspelledName(verb, [...VERBS, ...METHODS.keys()]) ?? verb;
    const right = isOfResources ? (METHODS.get(spelled) ?? spelled) : spelled;
    const isBesideItsVerb = verb === spelled && verbs.includes(right);
    if (!isBesideItsVerb)
      problems.push(problemOf(`${path}.verbs`, verb, `Did you mean "${right}"?`));
    return right;
  });
  return { meant, problems };
}

function correctItem(
  item: ResourceRule,
  path: string,
  builtins: readonly Builtin[],
): Correction<ResourceRule> {
  const group = groupMeantBy(item.group, builtins) ?? item.group;
  const names = correctWildcard(item.resourceNames, path, 'resourceNames');
  const resourceNames = names.meant;
  const meant = [{ ...item, group, resourceNames }];
  const problems = [...names.problems];
  if (group !== item.group) {
    problems.push(problemOf(`${path}.group`, item.group, `Did you mean "${group}"?`));
  }
  for (const text of item.resources) {
    // A list may have been quoted as one string.
    for (const name of text.split(/[,\s]+/)) {
      const builtin =
        name === text && isKnown(name, group, builtins)
          ? undefined
          : builtinMeantBy(name, group, builtins);
      if (builtin === undefined) continue;
      const resources = [name.replace(/^[^/]*/, builtin.resource)];
      meant.push({ group: builtin.group, resources, resourceNames });
      const remedy = `Did you mean "${builtin.resource}" in the group "${builtin.group}"?`;
      problems.push(problemOf(`${path}.resources`, text, remedy));
    }
  }
  return { meant, problems };
}

function groupMeantBy(group: string, builtins: readonly Builtin[]): string | undefined {
  if (group === '*' || builtins.some((each) => each.group === group)) return undefined;
  if (/^v\d+$/.test(group)) return '';
  // A CRD's group has a dot.
  const isTypo = (each: Builtin): boolean => !group.includes('.') && isTypoOf(group, each.group);
  return builtins.find((each) => isTypo(each) || isNearMiss(`*.${group}`, each))?.group;
}

function isKnown(name: string, group: string, builtins: readonly Builtin[]): boolean {
  const [resource] = name.split('/');
  return resource === '*' || builtinsIn(group, builtins).some((each) => each.resource === resource);
}

function builtinMeantBy(
  name: string,
  group: string,
  builtins: readonly Builtin[],
): Builtin | undefined {
  // As in `secrets.v1`.
  const [resource = ''] = name.toLowerCase().split(/[./]/);
  const isNamesake = (each: Builtin): boolean => each.resource === resource;
  if (group === '*') {
    // A custom resource may be one letter from a built-in one.
    return builtins.find((each) => isNamesake(each) || each.kind.toLowerCase() === resource);
  }
  const near = builtins.find((each) => isNearMiss(groupResourceName({ group, resource }), each));
  return near ?? (builtinsIn(group, builtins).length > 0 ? builtins.find(isNamesake) : undefined);
}

function builtinsIn(group: string, builtins: readonly Builtin[]): readonly Builtin[] {
  return builtins.filter((each) => group === '*' || each.group === group);
}

function problemOf(path: string, name: string, remedy: string): string {
  return `${path}: ${JSON.stringify(name)} matches no request. ${remedy}`;
}
