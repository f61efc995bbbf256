/**
 * Privilege escalation checks: whether rules grant more than the granting user holds (K72). Wanted
 * rules are split into parts of one group, resource, verb and name, so that each part is either
 * covered by a single held rule or missing. k8s: component-helpers/auth/rbac/validation.
 */
import type { PolicyRule } from './authorizer';
import { urlMatches } from './rbac-rules';

/**
 * The most parts that are compared. A small object can name a thousand groups, resources and verbs,
 * which makes a billion parts. Past the limit, a rule must be covered whole by one held rule.
 */
const PARTS_MAX = 10_000;

/**
 * The most rule entries that are compared. Both sides can have tens of thousands of rules, and the
 * check blocks all requests. Past the limit, rules count as missing.
 */
const COMPARISONS_MAX = 10_000_000;

/** The parts of `wanted` that no rule of `held` covers; empty if there are none. */
export function missingRules(
  held: readonly PolicyRule[],
  wanted: readonly PolicyRule[],
): readonly PolicyRule[] {
  const byResource = indexed(held);
  let comparisonsLeft = COMPARISONS_MAX;
  const isHeld = (rule: PolicyRule): boolean => {
    const [resource] = rule.resources;
    for (const key of resource === undefined ? [''] : patternsFor(resource)) {
      for (const each of byResource.get(key) ?? []) {
        if (comparisonsLeft <= 0) return false;
        comparisonsLeft -= comparisonsOf(each, rule);
        if (covers(each, rule)) return true;
      }
    }
    return false;
  };
  let partsLeft = PARTS_MAX;
  return distinct(wanted).flatMap((rule) => {
    if (isHeld(rule)) return [];
    partsLeft -= partsCount(rule);
    return partsLeft < 0 ? [rule] : parts(rule).filter((part) => !isHeld(part));
  });
}

/**
 * Formats rules for the error message, sorted and one per line: `{APIGroups:[""],
 * Resources:["pods"], Verbs:["get" "list"]}`. Verbs of the same resource are combined.
 */
export function describeRules(rules: readonly PolicyRule[]): string {
  const verbs = new Map<string, (readonly string[])[]>();
  for (const rule of rules) verbs.getOrInsert(describeSubject(rule), []).push(rule.verbs);
  const lines = [...verbs].map(([subject, lists]) => `{${subject}, Verbs:${goList(lists.flat())}}`);
  return lines.sort().join('\n');
}

function distinct(rules: readonly PolicyRule[]): readonly PolicyRule[] {
  return [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()];
}

/** Indexes rules by each resource that they name. Non-resource rules have the empty key. */
function indexed(rules: readonly PolicyRule[]): ReadonlyMap<string, readonly PolicyRule[]> {
  const index = new Map<string, PolicyRule[]>();
  for (const rule of distinct(rules)) {
    const keys = rule.nonResourceURLs.length === 0 ? rule.resources : ['', ...rule.resources];
    for (const key of new Set(keys)) index.getOrInsert(key, []).push(rule);
  }
  return index;
}

function patternsFor(resource: string): readonly string[] {
  const slash = resource.indexOf('/');
  return slash === -1 ? ['*', resource] : ['*', resource, `*${resource.slice(slash)}`];
}

/** An upper bound on the comparisons of {@link covers}: every pair of list entries. */
function comparisonsOf(held: PolicyRule, wanted: PolicyRule): number {
  return (
    held.verbs.length * wanted.verbs.length +
    held.apiGroups.length * wanted.apiGroups.length +
    held.resources.length * wanted.resources.length +
    held.resourceNames.length * wanted.resourceNames.length +
    held.nonResourceURLs.length * wanted.nonResourceURLs.length
  );
}

function covers(held: PolicyRule, wanted: PolicyRule): boolean {
  const isNameHeld =
    held.resourceNames.length === 0 ||
    (wanted.resourceNames.length > 0 && hasAll(held.resourceNames, wanted.resourceNames));
  return (
    hasAllOrStar(held.verbs, wanted.verbs) &&
    hasAllOrStar(held.apiGroups, wanted.apiGroups) &&
    wanted.resources.every((resource) => coversResource(held.resources, resource)) &&
    isNameHeld &&
    wanted.nonResourceURLs.every((url) => held.nonResourceURLs.some((own) => urlMatches(own, url)))
  );
}

function coversResource(held: readonly string[], wanted: string): boolean {
  return patternsFor(wanted).some((pattern) => held.includes(pattern));
}

function hasAllOrStar(held: readonly string[], wanted: readonly string[]): boolean {
  return held.includes('*') || hasAll(held, wanted);
}

function hasAll(held: readonly string[], wanted: readonly string[]): boolean {
  return wanted.every((each) => held.includes(each));
}

function partsCount({ verbs, apiGroups, resources, ...rule }: PolicyRule): number {
  const names = Math.max(rule.resourceNames.length, 1);
  return verbs.length * (apiGroups.length * resources.length * names + rule.nonResourceURLs.length);
}

/** Splits a rule into single permissions. URLs combine only with verbs. */
function parts(rule: PolicyRule): readonly PolicyRule[] {
  const names = rule.resourceNames.length === 0 ? [[]] : rule.resourceNames.map((name) => [name]);
  const none = { apiGroups: [], resources: [], resourceNames: [], nonResourceURLs: [] };
  const ofResources = rule.apiGroups.flatMap((group) =>
    rule.resources.flatMap((resource) =>
      rule.verbs.flatMap((verb) =>
        names.map((resourceNames) => ({
          ...none,
          verbs: [verb],
          apiGroups: [group],
          resources: [resource],
          resourceNames,
        })),
      ),
    ),
  );
  const ofUrls = rule.nonResourceURLs.flatMap((url) =>
    rule.verbs.map((verb) => ({ ...none, verbs: [verb], nonResourceURLs: [url] })),
  );
  return [...ofResources, ...ofUrls];
}

function describeSubject(rule: PolicyRule): string {
  const fields = [
    ['APIGroups', rule.apiGroups],
    ['Resources', rule.resources],
    ['NonResourceURLs', rule.nonResourceURLs],
    ['ResourceNames', rule.resourceNames],
  ] as const;
  const present = fields.filter(([, values]) => values.length > 0);
  return present.map(([name, values]) => `${name}:${goList(values)}`).join(', ');
}

/** A list of strings as Go's `%q` prints it. */
export function goList(values: readonly string[]): string {
  return `[${values.map((value) => JSON.stringify(value)).join(' ')}]`;
}
