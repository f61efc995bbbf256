/**
 * The JSONPath of printer columns: what `kubectl get` shows of a custom resource. k8s: client-go
 * util/jsonpath, without the templates around a path.
 *
 *   .spec.replicas   .metadata.annotations.a\.b\/c   .spec['a-b']   .spec.ports[0,2].port
 *   .spec.hosts[*]   .spec.list[-1:]   ..name   .status.conditions[?(@.type=="Ready")].status
 *
 * A missing value, or one of another type than the path expects, selects nothing.
 */
import { isJsonArray, isJsonObject, sameJson } from '../../machinery/json';
import type { Json } from '../../machinery/object';

/** Selects values in a value. */
export type JsonPath = (value: Json) => readonly Json[];

type Step = (value: Json) => readonly Json[];

class PathMistake extends Error {
  override readonly name = 'PathMistake';
}

/** Longer paths are rejected, because the cost for each row grows with the length. */
const pathLengthMax = 1_000;

/** Parses a path; undefined if it is invalid. */
export function parseJsonPath(text: string): JsonPath | undefined {
  if (text.length > pathLengthMax) return undefined;
  try {
    return pathOf(parseSteps(text));
  } catch (error) {
    if (error instanceof PathMistake) return undefined;
    throw error;
  }
}

/** Deduplicates after each step: otherwise every further `..` would multiply the matches. */
function pathOf(steps: readonly Step[]): JsonPath {
  return (value) =>
    steps.reduce<readonly Json[]>((found, step) => [...new Set(found.flatMap(step))], [value]);
}

/** A name after a dot; a backslash escapes the next character. */
const namePattern = /^\.((?:\\.|[^\\.[\]\s])+)/;

function parseSteps(text: string): readonly Step[] {
  const steps: Step[] = [];
  let rest = text;
  while (rest !== '' && rest !== '.') {
    if (rest.startsWith('..')) {
      steps.push(everythingIn);
      rest = rest.slice(1);
      continue;
    }
    const name = namePattern.exec(rest);
    if (name !== null) {
      const [whole, escaped = ''] = name;
      steps.push(escaped === '*' ? childrenOf : fieldStep(escaped.replace(/\\(.)/g, '$1')));
      rest = rest.slice(whole.length);
      continue;
    }
    const bracket = /^\.?\[/.exec(rest)?.[0];
    if (bracket === undefined) throw new PathMistake(rest);
    const end = endOfBracket(rest, bracket.length);
    steps.push(bracketStep(rest.slice(bracket.length, end)));
    rest = rest.slice(end + 1);
  }
  return steps;
}

/** The index of the closing bracket, skipping those in quotes and filters. */
function endOfBracket(text: string, start: number): number {
  let depth = 1;
  let quote = '';
  for (let at = start; at < text.length; at++) {
    const char = text.charAt(at);
    if (quote !== '') {
      if (char === quote) quote = '';
    } else if (char === '"' || char === "'") quote = char;
    else if (char === '[') depth++;
    else if (char === ']' && --depth === 0) return at;
  }
  throw new PathMistake(text);
}

function bracketStep(inside: string): Step {
  const text = inside.trim();
  const filter = /^\?\((.*)\)$/s.exec(text)?.[1];
  if (filter !== undefined) return filterStep(filter);
  const steps = text.split(/,(?=(?:[^'"]|'[^']*'|"[^"]*")*$)/).map((part) => itemStep(part.trim()));
  return (value) => steps.flatMap((step) => step(value));
}

function itemStep(text: string): Step {
  if (text === '*') return childrenOf;
  const name = /^'(.*)'$|^"(.*)"$/s.exec(text);
  if (name !== null) return fieldStep(name[1] ?? name[2] ?? '');
  const slice = /^(-?\d*)(?::(-?\d*))?(?::(\d+))?$/.exec(text);
  if (slice === null || text === '') throw new PathMistake(text);
  const [, start = '', end, every = '1'] = slice;
  if (end === undefined) {
    return (value) => {
      const item = isJsonArray(value) ? value.at(Number(start)) : undefined;
      return item === undefined ? [] : [item];
    };
  }
  const to = end === '' ? undefined : Number(end);
  return (value) => {
    if (!isJsonArray(value)) return [];
    return value.slice(Number(start), to).filter((_item, i) => i % Number(every) === 0);
  };
}

function fieldStep(name: string): Step {
  return (value) => {
    const field = isJsonObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
    return field === undefined ? [] : [field];
  };
}

function childrenOf(value: Json): readonly Json[] {
  if (isJsonArray(value)) return value;
  if (!isJsonObject(value)) return [];
  return Object.values(value).filter((field) => field !== undefined);
}

function everythingIn(value: Json): readonly Json[] {
  return [value, ...childrenOf(value).flatMap(everythingIn)];
}

/** `@.a`, or two sides with a comparison between; a side is a path or a literal. */
function filterStep(text: string): Step {
  const [, left = '', operator = '', right = ''] = /^([^!<>=]+)([!<>=]+)(.+)$/s.exec(text) ?? [];
  if (operator === '') {
    const isThere = sideOf(text);
    return (value) => (isJsonArray(value) ? value.filter((item) => isThere(item).length > 0) : []);
  }
  const compare = comparisons[operator];
  if (compare === undefined) throw new PathMistake(text);
  const leftSide = sideOf(left);
  const rightSide = sideOf(right);
  return (value) => {
    if (!isJsonArray(value)) return [];
    return value.filter((item) => {
      const [a] = leftSide(item);
      const [b] = rightSide(item);
      return a !== undefined && b !== undefined && compare(a, b);
    });
  };
}

function sideOf(side: string): JsonPath {
  const text = side.trim();
  // k8s: filters cannot be nested. Each level would rescan all that the outer one scans.
  if (/^@.*\[\s*\?/s.test(text)) throw new PathMistake(text);
  if (text.startsWith('@')) return pathOf(parseSteps(text.slice(1)));
  const quoted = /^'(.*)'$|^"(.*)"$/s.exec(text);
  if (quoted !== null) return () => [quoted[1] ?? quoted[2] ?? ''];
  if (text === 'true' || text === 'false') return () => [text === 'true'];
  if (!/^-?\d+(\.\d+)?$/.test(text)) throw new PathMistake(text);
  return () => [Number(text)];
}

const comparisons: Readonly<Record<string, (a: Json, b: Json) => boolean>> = {
  '==': sameJson,
  '!=': (a, b) => !sameJson(a, b),
  '<': isLess,
  '<=': (a, b) => isLess(a, b) || sameJson(a, b),
  '>': (a, b) => isLess(b, a),
  '>=': (a, b) => isLess(b, a) || sameJson(a, b),
};

function isLess(a: Json, b: Json): boolean {
  const isComparable =
    (typeof a === 'number' && typeof b === 'number') ||
    (typeof a === 'string' && typeof b === 'string');
  return isComparable && a < b;
}
