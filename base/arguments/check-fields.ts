/** Validates the arguments of public functions, for callers without a type checker. */
import { inspect } from 'node:util';

/** What one option must be. */
export interface Rule {
  /** Completes "must be". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  readonly isRequired?: boolean;
}

/** Whatever is given. */
export const ANY: Rule = { expected: 'any value', accepts: () => true };

/** A string that is not empty. */
export const STRING: Rule = {
  expected: 'a non-empty string',
  accepts: (value) => typeof value === 'string' && value !== '',
};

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
  if (rule.accepts(value)) return;
  throw new TypeError(`${caller}: "${name}" must be ${rule.expected}, but is ${show(value)}`);
}

/** Throws a `TypeError` that starts with `caller`. An undefined option counts as absent. */
export function checkFields<Options>(
  caller: string,
  options: Options,
  rules: Readonly<Record<keyof Options, Rule>>,
): void {
  if (!isOptions(options)) {
    throw new TypeError(`${caller}: expected an object of options, but got ${show(options)}`);
  }
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(rules, name));
  checkValues(caller, options, rules, unknown);
}

/** Rejects the field `unknown` if there is one, and else the first value that breaks its rule. */
export function checkValues(
  caller: string,
  options: Readonly<Record<string, unknown>>,
  rules: Readonly<Record<string, Rule>>,
  unknown: string | undefined,
): void {
  if (unknown !== undefined) {
    const available = Object.keys(rules).join(', ') || 'none';
    throw new TypeError(`${caller}: unknown option "${unknown}". Available: ${available}.`);
  }
  for (const name of Object.keys(rules)) {
    const rule = rules[name] as Rule;
    const value = options[name];
    if (value !== undefined || rule.isRequired === true) checkArgument(caller, name, value, rule);
  }
}

/** A value in one short line, for an error message. */
export function show(value: unknown): string {
  return inspect(value, { depth: 0, breakLength: Infinity, maxStringLength: 80 });
}
