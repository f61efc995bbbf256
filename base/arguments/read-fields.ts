/**
 * Reads options that may be part of a larger object, such as a result, a row of a test table or
 * parsed flags. No unknown field is ignored in silence. One that the last release accepted gets a
 * warning, and one that it rejected stays an error. The names of those are fixed: add none.
 */
import {
  BOOLEAN,
  checkValues,
  DURATION,
  isOptions,
  isRecord,
  show,
  type Rule,
} from './check-fields';
import { isTypoOf } from './typos';

/** A rule that also says how its option may be written, and whether it may be missed. */
export interface LenientRule extends Rule {
  /** Turns another spelling of a value into the one that `accepts` takes. */
  readonly convert?: (value: unknown) => unknown;
  /** Set by {@link essential}. */
  readonly aliases?: readonly string[];
}

type Fields = Readonly<Record<string, unknown>>;
type Rules<Options> = Readonly<Record<keyof Options, LenientRule>>;

/** A boolean, or a value whose truthiness is its meaning. The text `'false'` is not one. */
export const FLAG: LenientRule = {
  ...BOOLEAN,
  convert: (value) => {
    const isClear = typeof value === 'string' && /^(|true|yes|on|1)$/i.test(value);
    return isClear || typeof value === 'number' ? Boolean(value) : value;
  },
};

/** A timeout, also as digits from an environment variable. */
export const TIMEOUT: LenientRule = orDigits(DURATION);

/** Names may come from data, so the record of warnings is bounded. */
const WARNED_MAX = 1_000;
const warned = new Set<string>();

/**
 * The rule of an option that changes what a call does. If it is absent, a field that has its name
 * misspelled, or one of the `aliases` that other APIs use for it, is an error.
 */
export function essential(rule: LenientRule, ...aliases: readonly string[]): LenientRule {
  return { ...rule, aliases };
}

/** Extends a rule to take a number as a string of digits. */
export function orDigits(rule: Rule): LenientRule {
  const isDigits = (value: unknown): boolean => typeof value === 'string' && /^\d+$/.test(value);
  return { ...rule, convert: (value) => (isDigits(value) ? Number(value) : value) };
}

/** Extends a rule so that a falsy value, as from `condition && value`, counts as absent. */
export function orFalsy(rule: Rule): LenientRule {
  return { ...rule, convert: (value) => value || undefined };
}

/**
 * Returns the known options, converted and checked; null counts as absent. Throws a `TypeError` for
 * a field that stands for an essential option, or that is named in `unsupported`. Warns of any
 * other, unless the caller reads it `elsewhere`.
 */
export function readFields<Options>(
  caller: string,
  given: Options,
  rules: Rules<Options>,
  unsupported: readonly string[] = [],
  elsewhere: readonly string[] = [],
): Options {
  const fields = fieldsOf(caller, given);
  const known = knownFields(fields, rules);
  const misread = Object.keys(fields).find((name) => {
    const value = fields[name];
    if (Object.hasOwn(rules, name) || value === undefined || value === null) return false;
    const absent = Object.entries<LenientRule>(rules).filter(([option]) => !(option in known));
    if (unsupported.includes(name)) return true;
    if (absent.some(([, { aliases }]) => aliases?.includes(name))) return true;
    const [, rule] = absent.find(([option]) => isTypoOf(name, option)) ?? [];
    return rule?.aliases !== undefined && rule.accepts(value);
  });
  checkValues(caller, known, rules, misread);
  warnOfUnknown(caller, fields, Object.keys(rules), elsewhere);
  return known as Options;
}

/** Like {@link readFields}, but every unknown field is a `TypeError`. */
export function readExactFields<Options>(
  caller: string,
  given: Options,
  rules: Rules<Options>,
): Options {
  const fields = fieldsOf(caller, given);
  const unknown = Object.keys(fields).find((name) => !Object.hasOwn(rules, name));
  const known = knownFields(fields, rules);
  checkValues(caller, known, rules, unknown);
  return known as Options;
}

function fieldsOf(caller: string, given: unknown): Fields {
  if (isOptions(given)) return given;
  if (!given || (Array.isArray(given) && given.length === 0)) return {};
  // An AbortController.
  if (isRecord(given) && 'signal' in given) return { signal: given['signal'] };
  throw new TypeError(`${caller}: expected an object of options, but got ${show(given)}`);
}

function knownFields(fields: Fields, rules: Readonly<Record<string, LenientRule>>): Fields {
  const known: Record<string, unknown> = {};
  for (const name of Object.keys(rules)) {
    const { convert } = rules[name] as LenientRule;
    const value = convert === undefined ? fields[name] : convert(fields[name]);
    if (value !== undefined && value !== null) known[name] = value;
  }
  return known;
}

/** Emits a process warning for each field that is set but unknown, once for each caller. */
export function warnOfUnknown(
  caller: string,
  given: unknown,
  known: readonly string[],
  elsewhere: readonly string[] = [],
): void {
  if (!isOptions(given)) return;
  for (const name of Object.keys(given)) {
    if (known.includes(name) || elsewhere.includes(name) || (given[name] ?? null) === null)
      continue;
    // The operations of a transaction count as one caller.
    const id = `${caller.replace(/\d+/g, '')} ${name}`;
    if (warned.has(id)) continue;
    if (warned.size === WARNED_MAX) warned.clear();
    warned.add(id);
    const available = known.join(', ') || 'none';
    const message = `${caller}: unknown option "${name}" is ignored. Available: ${available}.`;
    // eslint-disable-next-line no-restricted-globals -- for the programmer, who may have no logger
    process.emitWarning(message, { code: 'KEELSON_UNKNOWN_OPTION' });
  }
}
