/** Validates the arguments of public functions, for callers without a type checker. */
import { inspect } from 'node:util';
import { pathProblem } from './paths';
import { nearestName } from './typos';

/** What one option must be. */
export interface Rule {
  /** Completes "must be". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  /** What is wrong with a value that `accepts` lets pass, as sentences. */
  readonly problem?: (value: unknown) => string | undefined;
  readonly isRequired?: boolean;
}

/** Whatever is given. */
export const ANY: Rule = { expected: 'any value', accepts: () => true };

/** A string that is not empty. */
export const STRING: Rule = {
  expected: 'a non-empty string',
  accepts: (value) => typeof value === 'string' && value !== '',
};

/** The path of a local file or directory. */
export const PATH: Rule = { ...STRING, problem: (value) => pathProblem(String(value)) };

/** An array of strings that are not empty. */
export const STRINGS: Rule = {
  expected: 'an array of non-empty strings',
  accepts: (value) => Array.isArray(value) && value.every(STRING.accepts),
};

/** A TCP port, or 0. */
export const PORT: Rule = {
  expected: 'a port number',
  accepts: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 65_535,
};

export const BOOLEAN: Rule = oneOf(true, false);

export const FUNCTION: Rule = {
  expected: 'a function',
  accepts: (value) => typeof value === 'function',
};

/** An object with named fields. */
export const OBJECT: Rule = { expected: 'an object', accepts: isOptions };

/** A duration or a size. */
export const POSITIVE: Rule = {
  expected: 'a positive number',
  accepts: (value) => typeof value === 'number' && value > 0,
};

/** A timeout. */
export const DURATION: Rule = {
  expected: 'a number of milliseconds',
  accepts: (value) => typeof value === 'number' && value >= 0,
};

/** An `AbortSignal`, also that of another realm or a polyfill. */
export const SIGNAL: Rule = {
  expected: 'an AbortSignal',
  accepts: (value) => isRecord(value) && 'aborted' in value && 'addEventListener' in value,
};

/** Makes a rule's option mandatory. */
export function required(rule: Rule): Rule {
  return { ...rule, isRequired: true };
}

/** A rule that accepts only the given values. */
export function oneOf(...values: readonly unknown[]): Rule {
  return {
    expected: values.map((value) => inspect(value)).join(' or '),
    accepts: (value) => values.includes(value),
  };
}

/** Whether a value is an object and not an array. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Like {@link isRecord}, but false for a Promise, Map, Buffer, AbortSignal and the like. */
export function isOptions(value: unknown): value is Readonly<Record<string, unknown>> {
  // Not `instanceof`: under jest, the caller and Node's classes are of different realms.
  return /^\[object (Object|Module)\]$/.test(Object.prototype.toString.call(value));
}

/** Throws a `TypeError` that starts with `caller`, unless the rule accepts the value. */
export function checkArgument(caller: string, name: string, value: unknown, rule: Rule): void {
  if (!rule.accepts(value)) {
    throw new TypeError(`${caller}: "${name}" must be ${rule.expected}, but is ${show(value)}`);
  }
  const problem = rule.problem?.(value);
  if (problem !== undefined)
    throw new TypeError(`${caller}: "${name}" is ${show(value)}. ${problem}`);
}

/**
 * Returns a copy of the options that are set; an undefined one counts as absent. Throws a
 * `TypeError` that starts with `caller` for an unknown option, or a value that breaks its rule.
 * Spread or serialize only that copy: the original may have inherited options, as a class's
 * getters.
 */
export function checkFields<Options>(
  caller: string,
  options: Options,
  rules: Readonly<Record<keyof Options, Rule>>,
): Options {
  if (!isOptions(options)) {
    throw new TypeError(`${caller}: expected an object of options, but got ${show(options)}`);
  }
  const known = Object.keys(rules);
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(rules, name));
  if (unknown !== undefined) throw new TypeError(`${caller}: ${unknownOption(unknown, known)}`);
  const checked: Record<string, unknown> = {};
  for (const name of known) {
    const rule = rules[name as keyof Options];
    const value = options[name];
    if (value === undefined && rule.isRequired !== true) continue;
    checkArgument(caller, name, value, rule);
    checked[name] = value;
  }
  return checked as Options;
}

function unknownOption(name: string, known: readonly string[]): string {
  const nearest = nearestName(name, known);
  const hint = nearest === undefined ? '' : ` Did you mean "${nearest}"?`;
  return `unknown option "${name}".${hint} Available: ${known.join(', ') || 'none'}.`;
}

/** Throws a `TypeError` for `extra` arguments, which the caller may expect to narrow the call. */
export function rejectExtra(caller: string, extra: readonly unknown[], remedy: string): void {
  const given = extra.find((each) => each !== undefined);
  if (given === undefined) return;
  throw new TypeError(`${caller}: unexpected argument ${show(given)}. ${remedy}`);
}

/** A value in one short line, for an error message. */
export function show(value: unknown): string {
  return inspect(value, { depth: 0, breakLength: Infinity, maxStringLength: 80 });
}
