/** Validates the arguments of public functions, for callers without a type checker. */
import { inspect } from 'node:util';

/** What one option must be. */
export interface Rule {
  /** Completes "must be". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
  readonly isRequired?: boolean;
}

/** A string that is not empty. */
export const STRING: Rule = {
  expected: 'a non-empty string',
  accepts: (value) => typeof value === 'string' && value !== '',
};

/** An array of such strings. */
export const STRINGS: Rule = {
  expected: 'an array of non-empty strings',
  accepts: (value) => Array.isArray(value) && value.every(STRING.accepts),
};

/** A TCP port, or 0. */
export const PORT: Rule = {
  expected: 'a port number',
  accepts: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 65_535,
};

/** One of a few values. */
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

/** Throws a `TypeError` that starts with `caller`. An undefined option counts as absent. */
export function checkFields<Options>(
  caller: string,
  options: Options,
  rules: Readonly<Record<keyof Options, Rule>>,
): void {
  if (!isRecord(options)) {
    throw new TypeError(`${caller}: expected an object of options, but got ${show(options)}`);
  }
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(rules, name));
  if (unknown !== undefined) {
    const available = Object.keys(rules).join(', ');
    throw new TypeError(`${caller}: unknown option "${unknown}". Available: ${available}.`);
  }
  for (const [name, { expected, accepts, isRequired = false }] of Object.entries<Rule>(rules)) {
    const value = options[name];
    if (value === undefined ? !isRequired : accepts(value)) continue;
    throw new TypeError(`${caller}: "${name}" must be ${expected}, but is ${show(value)}`);
  }
}

function show(value: unknown): string {
  return inspect(value, { depth: 0, breakLength: Infinity });
}
