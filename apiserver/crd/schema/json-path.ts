/**
 * The JSONPath of printer columns: what `kubectl get` shows of a custom resource. k8s: client-go
 * util/jsonpath, without the loops of its templates.
 *
 *   .spec.replicas   .metadata.annotations.a\.b\/c   .spec['a-b']   .spec.ports[0,2].port
 *   .spec.hosts[*]   .spec.list[-1:]   ..name   .status.conditions[?(@.type=="Ready")].status
 *
 * A missing field selects nothing. Any other mismatch fails the whole path, which then selects
 * nothing either: an index out of range, an index into a map, or a comparison of different types.
 */
import { utf8 } from '../../../base/encoding/bytes';
import { goSorted } from '../../machinery/go-sort';
import { isJsonArray, isJsonObject } from '../../machinery/json';
import { JsonNumber, type Json } from '../../machinery/object';
import {
  isInt64,
  parsePaths,
  type Comparison,
  type Path,
  type Slice,
  type Step,
} from './json-path-syntax';
import { OutOfSteps, PathBudget } from './path-budget';

/** Selects values in a value, or none beyond the budget. It repeats none more than once. */
export type JsonPath = (value: Json, budget?: PathBudget) => readonly Json[];

type Values = readonly Json[];

/** Longer paths are rejected, because the cost for each row grows with the length. */
const pathLengthMax = 1_000;

/** Parses a path; undefined if it is invalid. */
export function parseJsonPath(text: string): JsonPath | undefined {
  const paths = text.length > pathLengthMax ? undefined : parsePaths(text);
  if (paths === undefined) return undefined;
  const [first, ...others] = paths;
  return (value, budget = new PathBudget()) => {
    if (budget.isSpent) return [];
    try {
      if (others.some((path) => select(path, [value], budget) === undefined)) return [];
      return select(first, [value], budget) ?? [];
    } catch (error) {
      if (error instanceof OutOfSteps) return [];
      throw error;
    }
  };
}

/** A number as Go holds it: an int64 as a bigint, and any other as a float. */
export function goNumberOf(value: Json): bigint | number | undefined {
  if (typeof value !== 'number' && !(value instanceof JsonNumber)) return undefined;
  const text = typeof value === 'number' ? String(value) : value.text;
  return isInt64(text) ? BigInt(text) : Number(text);
}

/** Undefined if a step fails. */
function select(path: Path, start: Values, budget: PathBudget): Values | undefined {
  const { values, hasFailed } = follow(path, start, budget);
  return hasFailed ? undefined : values;
}

/** After a failure, the values are those that the failed step was given. */
function follow(
  path: Path,
  start: Values,
  budget: PathBudget,
): { values: Values; hasFailed: boolean } {
  budget.spend(1);
  let values = start;
  for (const step of path) {
    budget.spend(1 + values.length);
    const next = apply(step, values, budget);
    if (next === undefined) return { values, hasFailed: true };
    for (const value of next) budget.spendOn(value);
    values = withoutRepeats(next);
  }
  return { values, hasFailed: false };
}

/** Each `..` or union would multiply the matches. A comparison must still see a second one. */
function withoutRepeats(values: Values): Values {
  return values.length <= 2 ? values : values.filter(firstTwice());
}

/** Returns a test that each value passes only the first two times. */
function firstTwice(): (value: Json) => boolean {
  const counts = new Map<Json, number>();
  return (value) => {
    const count = counts.get(value) ?? 0;
    counts.set(value, count + 1);
    return count < 2;
  };
}

function apply(step: Step, values: Values, budget: PathBudget): Values | undefined {
  switch (step.kind) {
    case 'field':
      return values.flatMap((value) => fieldOf(value, step.name));
    case 'children':
      return values.flatMap(childrenOf);
    case 'descendants':
      return parentsIn(values, budget);
    case 'word':
      return undefined;
    case 'literal':
      return typeof step.value === 'string' ? [step.value] : values.map(() => step.value);
    case 'slice':
      return sliced(step, values);
    case 'union': {
      const isWanted = firstTwice();
      const parts = step.parts.map((part) => select(part, values, budget)?.filter(isWanted));
      return parts.every((part) => part !== undefined) ? parts.flat() : undefined;
    }
    case 'exists':
      return filtered(
        values,
        budget,
        (item) => follow(step.path, [item], budget).values.length > 0,
      );
    case 'comparison':
      return filtered(values, budget, (item) => holds(step, item, budget));
  }
}

function fieldOf(value: Json, name: string): Values {
  const field = isJsonObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  return field === undefined ? [] : [field];
}

/** To k8s a string is a list of bytes. No path can tell any after the second from those two. */
function childrenOf(value: Json): Values {
  if (isJsonArray(value)) return value;
  if (typeof value === 'string') return [...utf8(value.slice(0, 2)).subarray(0, 2)];
  if (!isJsonObject(value)) return [];
  return Object.values(value).filter((field) => field !== undefined);
}

/**
 * The values and all within them, without those that have no children. After an earlier `..` they
 * contain each other, so a repeat is not entered.
 */
function parentsIn(values: Values, budget: PathBudget): Values {
  const found: Json[] = [];
  const isWanted = firstTwice();
  const visit = (value: Json): void => {
    budget.spendOn(value);
    const children = isWanted(value) ? childrenOf(value) : [];
    if (children.length > 0) found.push(value);
    children.forEach(visit);
  };
  values.forEach(visit);
  return found;
}

function sliced({ start, end, stride }: Slice, values: Values): Values | undefined {
  const found: Json[] = [];
  for (const list of values) {
    if (list === null) continue;
    if (!isJsonArray(list)) return undefined;
    const index = (given: number): number => (given < 0 ? given + list.length : given);
    const from = index(start);
    const to = end === 'afterStart' ? from + 1 : end === 'length' ? list.length : index(end);
    // In k8s an empty slice also ends the step for the lists after it.
    if (from === to) break;
    if (from < 0 || from > to || to > list.length || stride <= 0) return undefined;
    for (let at = from; at < to; at += stride) found.push(list[at] ?? null);
  }
  return found;
}

function filtered(
  values: Values,
  budget: PathBudget,
  keeps: (item: Json) => boolean | undefined,
): Values | undefined {
  const found: Json[] = [];
  for (const list of values) {
    if (!isJsonArray(list)) return undefined;
    for (const item of list) {
      budget.spendOn(item);
      const isKept = keeps(item);
      if (isKept === undefined) return undefined;
      if (isKept) found.push(item);
    }
  }
  return found;
}

/** False if a side selects nothing, and undefined if it fails or selects several values. */
function holds(
  { left, operator, right }: Comparison,
  item: Json,
  budget: PathBudget,
): boolean | undefined {
  const sides: Json[] = [];
  for (const path of [left, right]) {
    const found = select(path, [item], budget);
    if (found === undefined || found.length > 1) return undefined;
    if (found.length === 0) return false;
    sides.push(...found);
  }
  const [a = null, b = null] = sides;
  const isOrdered = operator !== '==' && operator !== '!=';
  const order = isOrdered && typeof a === 'boolean' ? undefined : orderOf(a, b);
  return order === undefined ? undefined : OPERATORS.get(operator)?.includes(order);
}

/** The orders of the two sides for which each operator holds. */
const OPERATORS: ReadonlyMap<string, readonly number[]> = new Map([
  ['==', [0]],
  ['!=', [-1, 1]],
  ['<', [-1]],
  ['<=', [-1, 0]],
  ['>', [1]],
  ['>=', [0, 1]],
]);

/** Undefined unless both are strings, booleans, integers or floats. */
function orderOf(first: Json, second: Json): number | undefined {
  const a = goNumberOf(first) ?? first;
  const b = goNumberOf(second) ?? second;
  if (typeof a === 'object' || typeof b === 'object' || typeof a !== typeof b) return undefined;
  if (a === b) return 0;
  const isLess = typeof a === 'string' ? goSorted([a, String(b)])[0] === a : a < b;
  return isLess ? -1 : 1;
}
