/**
 * Describes options as data. One description yields an option's type, its flag, its argument for a
 * child process, and its check for callers without a type checker.
 */
import { resolve } from 'node:path';
import { BOOLEAN, isOptions, isRecord, oneOf, STRING, STRINGS, type Rule } from './check-fields';

/** What each kind of setting holds. */
interface Values {
  /** A flag without a value. If it is on by default, the flag is `--no-NAME`. */
  readonly switch: boolean;
  /** A flag that takes `true` or `false`. */
  readonly boolean: boolean;
  readonly text: string;
  /** A path, which a child process gets in absolute form. `-` names a standard stream. */
  readonly file: string;
  /** Repeated, since a path may contain a comma. */
  readonly files: readonly string[];
  /** Repeated, since a value may contain a comma. */
  readonly texts: readonly string[];
  /** Comma-separated or repeated. */
  readonly list: readonly string[];
  /** A list of `*`, `name` and `-name`. True is `['*']`, and false selects nothing. */
  readonly selection: boolean | readonly string[];
  /** By name, a command line or its words. The flag is repeated, and takes `NAME=COMMAND`. */
  readonly commands: Readonly<Record<string, string | readonly string[]>>;
  /** By name, on or off. The flag takes `A=true,B=false`, and may be repeated. */
  readonly toggles: Readonly<Record<string, boolean>>;
  readonly integer: number;
  readonly bytes: number;
  /** In milliseconds. */
  readonly interval: number;
}

/** One option. Its key in a table is its name; its flag is that name in kebab case. */
export interface Setting {
  readonly kind: keyof Values;
  /** Replaces the name in the flag, which is singular if each use adds one value. */
  readonly flag?: string;
  /** Replaces the kind's own in the help: `<name>`, or `[name]` if the value may be left out. */
  readonly placeholder?: string;
  readonly help: string;
  readonly default?: string | number | boolean;
  /** The allowed values of a text. */
  readonly choices?: readonly string[];
  /** The parser of `cli/flags/parsers.ts` that the command line uses instead of the kind's own. */
  readonly format?: string;
  /** The bounds of a number, inclusive. */
  readonly min?: number;
  readonly max?: number;
  /** The name of a setting without which this one is an error. */
  readonly requires?: string;
  /** The additional interfaces that offer this setting, for {@link offeredBy}. */
  readonly also?: readonly string[];
}

/** Settings by name. */
export type Settings = Readonly<Record<string, Setting>>;

/** The type of a setting's value: one of its choices if it has any, else any value of its kind. */
type ValueOf<S extends Setting> = S extends { readonly choices: readonly (infer Choice)[] }
  ? Choice
  : Values[S['kind']];

/** The options that a caller may give. */
export type GivenOptions<Table extends Settings> = {
  readonly [Name in keyof Table]?: ValueOf<Table[Name]>;
};

/** The options that have a default. */
type Defaults<Table extends Settings> = {
  readonly [
    Name in keyof Table as Table[Name] extends { readonly default: unknown } ? Name : never
  ]: ValueOf<Table[Name]>;
};

/** The options after defaults are filled in. */
export type OptionsOf<Table extends Settings> = GivenOptions<Table> & Defaults<Table>;

/** The part of a table whose `also` names `Place`. */
export type OfferedBy<Table extends Settings, Place> = {
  readonly [
    Name in keyof Table as Table[Name] extends { readonly also: readonly (infer Places)[] }
      ? Place extends Places
        ? Name
        : never
      : never
  ]: Table[Name];
};

/** The settings that another interface offers besides the command line. */
export function offeredBy<Table extends Settings, Place extends string>(
  table: Table,
  place: Place,
): OfferedBy<Table, Place> {
  const entries = Object.entries(table).filter(([, { also = [] }]) => also.includes(place));
  return Object.fromEntries(entries) as OfferedBy<Table, Place>;
}

/** `tokenFile` as `token-file`. */
export function flagName(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** A setting's flag, without a value: `--token-file`, `--no-cache`. */
export function flagOf(name: string, setting: Setting): string {
  const isNegated = setting.kind === 'switch' && setting.default === true;
  return `--${isNegated ? 'no-' : ''}${setting.flag ?? flagName(name)}`;
}

/** The default of each setting that has one. */
export function defaultsOf<Table extends Settings>(table: Table): Defaults<Table> {
  const entries = Object.entries(table).map(([name, setting]) => [name, setting.default]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as Defaults<Table>;
}

/** Picks the options that the table describes and that are set. */
export function valuesOf<Table extends Settings>(
  table: Table,
  options: NoInfer<GivenOptions<Table>>,
): GivenOptions<Table> {
  const entries = Object.entries(options).filter(
    ([name, value]) => Object.hasOwn(table, name) && value !== undefined,
  );
  return Object.fromEntries(entries) as GivenOptions<Table>;
}

/** Commands are never passed on: only the process that was given them runs them. */
type Argument = Values[Exclude<keyof Values, 'commands'>];

/** The command-line arguments that give another process the same options. */
export function argumentsOf<Table extends Settings>(
  table: Table,
  options: NoInfer<GivenOptions<Table>>,
): string[] {
  const values = options as Readonly<Record<string, Argument | undefined>>;
  return Object.entries(table).flatMap(([name, setting]) => {
    const { kind, placeholder } = setting;
    const value = values[name];
    const flag = flagOf(name, setting);
    if (value === undefined || (value === false && placeholder?.startsWith('[') === true))
      return [];
    if (kind === 'switch') return value === (setting.default ?? false) ? [] : flag;
    if (kind === 'files') return [value].flat().map((file) => `${flag}=${textOf('file', file)}`);
    if (kind === 'texts') return [value].flat().map((text) => `${flag}=${textOf('text', text)}`);
    return `${flag}=${textOf(kind, value)}`;
  });
}

/** Toggles as their flag takes them: `A=true,B=false`. */
export function formatToggles(toggles: object): string {
  return Object.entries(toggles)
    .map((pair) => pair.join('='))
    .join();
}

function textOf(kind: keyof Values, value: Argument): string {
  if (typeof value === 'object') return Array.isArray(value) ? value.join() : formatToggles(value);
  if (kind === 'selection' && typeof value === 'boolean') return termsOf(value).join();
  if (kind === 'file' && value !== '-') return resolve(String(value));
  return kind === 'interval' ? `${String(value)}ms` : String(value);
}

/** A selection as a list. */
export function termsOf(selection: Values['selection']): readonly string[] {
  if (typeof selection !== 'boolean') return selection;
  return selection ? ['*'] : [];
}

/** The first option that is set although the one that it requires is not. */
export function unmetRequirement(
  table: Settings,
  options: object,
): { readonly name: string; readonly requires: string } | undefined {
  const isSet = (name: string): boolean => (Reflect.get(options, name) ?? false) !== false;
  for (const [name, { requires }] of Object.entries(table)) {
    if (requires !== undefined && isSet(name) && !isSet(requires)) return { name, requires };
  }
  return undefined;
}

/** The rules of a table's options, for `checkFields`. */
export function rulesOf<Table extends Settings>(table: Table): Record<keyof Table, Rule> {
  const entries = Object.entries(table).map(([name, setting]) => [name, ruleOf(setting)]);
  return Object.fromEntries(entries) as Record<keyof Table, Rule>;
}

function ruleOf({ kind, choices, min = 0, max = Number.MAX_SAFE_INTEGER }: Setting): Rule {
  switch (kind) {
    case 'switch':
    case 'boolean':
      return BOOLEAN;
    case 'text':
    case 'file':
      return choices === undefined ? STRING : oneOf(...choices);
    case 'files':
    case 'texts':
    case 'list':
      return STRINGS;
    case 'selection':
      return {
        expected: 'a boolean or an array of names',
        accepts: (value) => BOOLEAN.accepts(value) || STRINGS.accepts(value),
      };
    case 'commands':
      return {
        expected: 'an object of commands, each a string or an array of strings',
        accepts: (value) =>
          isRecord(value) &&
          !(Symbol.iterator in value) &&
          Object.values(value)
            .flat()
            .every((word) => typeof word === 'string'),
      };
    case 'toggles':
      return {
        expected: 'an object of booleans',
        accepts: (value) => isOptions(value) && Object.values(value).every(BOOLEAN.accepts),
      };
    case 'integer':
    case 'bytes':
    case 'interval':
      return {
        expected: `an integer from ${min} to ${max}`,
        accepts: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
      };
  }
}
