/**
 * Converts structured label selectors (k8s: meta/v1 LabelSelector) to requirements.
 *
 *   { matchLabels: { a: "b" }, matchExpressions: [{ key, operator: "In", values }] }
 */
import { isJsonObject } from './json';
import type { LabelRequirement } from './label-selector';
import type { Json } from './object';

const OPERATORS: ReadonlyMap<Json | undefined, LabelRequirement['operator']> = new Map([
  ['In', 'in'],
  ['NotIn', 'notIn'],
  ['Exists', 'exists'],
  ['DoesNotExist', 'doesNotExist'],
]);

/** A selector's requirements; an empty list selects everything. Undefined if absent or invalid. */
export function requirementsOf(
  selector: Json | undefined,
): readonly LabelRequirement[] | undefined {
  if (!isJsonObject(selector)) return undefined;
  const { matchLabels, matchExpressions } = selector;
  const terms: LabelRequirement[] = [];
  for (const [key, value] of Object.entries(isJsonObject(matchLabels) ? matchLabels : {})) {
    terms.push({ key, operator: 'in', values: textsOf([value ?? null]) });
  }
  const expressions = Array.isArray(matchExpressions) ? (matchExpressions as readonly Json[]) : [];
  for (const expression of expressions) {
    const found = isJsonObject(expression) ? expression : {};
    const { key, values } = found;
    const operator = OPERATORS.get(found['operator']);
    if (operator === undefined || typeof key !== 'string') return undefined;
    terms.push({ key, operator, values: textsOf(values) });
  }
  return terms;
}

function textsOf(values: Json | undefined): readonly string[] {
  if (!Array.isArray(values)) return [];
  return values.filter((value): value is string => typeof value === 'string');
}
