/**
 * Checks the estimated cost of a CRD's rules, with the limits and messages of k8s
 * apiextensions/validation. A rule's cost is multiplied by how often its value can occur.
 */
import { forbiddenField, type FieldError } from '../../../machinery/field-error';
import type { StructuralSchema } from '../../../schema';
import { leastBytes, REQUEST_BYTES_MAX } from './schema-types';

const RULE_COST_MAX = 10_000_000;
const SCHEMA_COST_MAX = 100_000_000;
/** How many of the costliest rules an error about the total cost names. */
const NAMED_MAX = 4;

/** How often a schema's values can occur in an object; undefined if that is unbounded. */
export type Count = number | undefined;

/** How often the children of a schema can occur in an object. */
export function countInside(schema: StructuralSchema, count: Count): Count {
  const { type, additionalProperties, maxProperties, maxItems } = schema;
  const isMap = type === 'object' && additionalProperties !== undefined;
  const most = isMap ? maxProperties : type === 'array' ? maxItems : 1;
  return count === undefined || most === undefined ? undefined : count * most;
}

/** A rule's total cost. An unbounded value counts as often as it fits into a request. */
export function costOfAll(cost: number, schema: StructuralSchema, count: Count): number {
  return cost === 0
    ? 0
    : cost * (count ?? Math.floor(REQUEST_BYTES_MAX / (leastBytes(schema) + 1)));
}

/** The error for an expression that costs too much; `what` is `rule` or `messageExpression`. */
export function costErrors(what: string, at: string, cost: number): readonly FieldError[] {
  if (cost <= RULE_COST_MAX) return [];
  return [forbiddenField(at, tooExpensive(`estimated ${what} cost`, cost / RULE_COST_MAX))];
}

/** Adds up the costs of all rules of a schema. */
export class TotalCost {
  #total = 0;
  #expensive: readonly { readonly at: string; readonly cost: number }[] = [];

  add(at: string, cost: number): void {
    this.#total += cost;
    if (cost < SCHEMA_COST_MAX / 100) return;
    const sorted = [...this.#expensive, { at, cost }].sort((a, b) => b.cost - a.cost);
    this.#expensive = sorted.slice(0, NAMED_MAX);
  }

  errors(at: string): readonly FieldError[] {
    if (this.#total <= SCHEMA_COST_MAX) return [];
    const part =
      'contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema';
    const whole = 'x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema';
    return [
      ...this.#expensive.map((each) => forbiddenField(each.at, part)),
      forbiddenField(at, tooExpensive(whole, this.#total / SCHEMA_COST_MAX)),
    ];
  }
}

function tooExpensive(what: string, factor: number): string {
  const shown = factor > 100 ? 'more than 100x' : `${factor.toFixed(factor < 1.5 ? 6 : 1)}x`;
  return (
    `${what} exceeds budget by factor of ${shown} (try simplifying the rule, or adding maxItems, ` +
    'maxProperties, and maxLength where arrays, maps, and strings are declared)'
  );
}
