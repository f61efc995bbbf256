/**
 * Reads options that may be part of a larger object, such as a result, a row of a test table or
 * parsed flags. An extra field is ignored, unless the call would then do something else than its
 * caller meant. A function that has always rejected extra fields keeps doing so.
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

const warnedNames = new Set<string>();

/**
 * The rule of an option that changes what a call does. If it is absent, a field that has its name
 * misspelled, or one of the `aliases` that other APIs use for it, is an error.
 */
export function essential(rule: LenientRule, ...aliases: readonly string[]): LenientRule {
  return { ...rule, aliases };
}

/** The same rule, which also takes a number as a string of digits. */
export function orDigits(rule: Rule): LenientRule {
  const isDigits = (value: unknown): boolean => typeof value === 'string' && /^\d+$/.test(value);
  return { ...rule, convert: (value) => (isDigits(value) ? Number(value) : value) };
}

/** The same rule, for which a falsy value, as from `condition && value`, counts as absent. */
export function orFalsy(rule: Rule): LenientRule {
  return { ...rule, convert: (value) => value || undefined };
}

/**
 * Returns the known options, converted and checked; null counts as absent. Throws a `TypeError` for
 * a field that stands for an essential option, or that is named in `unsupported`.
 */
export function readFields<Options>(
  caller: string,
  given: Options,
  rules: Rules<Options>,
  unsupported: readonly string[] = [],
): Options {
  const fields = fieldsOf(caller, given);
  const known = knownFields(fields, rules);
  const misread = Object.keys(fields).find((name) => {
    const value = fields[name];
    if (Object.hasOwn(rules, name) || value === undefined || value === null) return false;
    const absent = Object.entries<LenientRule>(rules).filter(([option]) => !(option in known));
    if (unsupported.includes(name)) return true;
    if (absent.some(([, { aliases }]) => aliases?.includes(name))) return true;
    const [meant, rule] = absent.find(([option]) => isTypoOf(name, option)) ?? [];
    if (rule?.aliases !== undefined && rule.accepts(value)) return true;
    if (meant !== undefined) warnOnce(caller, name, meant);
    return false;
  });
  checkValues(caller, known, rules, misread);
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

function warnOnce(caller: string, name: string, meant: string): void {
  if (warnedNames.has(name)) return;
  warnedNames.add(name);
  // eslint-disable-next-line no-restricted-globals -- for the programmer, who may have no logger
  process.emitWarning(`${caller}: unknown option "${name}" is ignored. Did you mean "${meant}"?`, {
    code: 'KEELSON_UNKNOWN_OPTION',
  });
}
