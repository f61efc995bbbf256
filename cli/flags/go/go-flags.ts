/**
 * Parses a command line as Go programs do. Neither commander nor `util.parseArgs` accepts
 * `-long-name value`, or a boolean that takes `=false` but never the next argument.
 */
import { parseDurationNanos } from '../../../base/encoding/go-duration';
import { CommandError } from '../../../base/failure';
import { commaList } from '../parsers';
import { similarFlag, typeOfFlag, type FlagTable, type FlagType } from './flag-table';

/** A command line that the upstream program rejects too. */
export class UsageError extends Error {
  /** For an unknown flag, the one that it resembles. The message stays that of upstream. */
  readonly similarFlag: string | undefined;

  constructor(message: string, similar?: string) {
    super(message);
    this.similarFlag = similar;
  }
}

const SYNTAX: Readonly<Partial<Record<FlagType, Pick<RegExp, 'test'>>>> = {
  bool: /^([01tfTF]|true|True|TRUE|false|False|FALSE)$/,
  int: /^[-+]?\d+$/,
  duration: { test: (text) => parseDurationNanos(text) !== undefined },
};

/** The flags that were given. An empty value counts as unset. */
export class GoFlags {
  readonly #table: FlagTable;
  readonly #values = new Map<string, readonly string[]>();
  readonly #lists = new Map<string, readonly string[]>();

  /** Throws a {@link UsageError} for an unknown flag, a malformed value or a positional. */
  constructor(table: FlagTable, args: readonly string[]) {
    this.#table = table;
    const rest = [...args];
    for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
      if (arg === '') continue;
      const { name, type, inline } = splitFlag(table, arg);
      const value = inline ?? (type === 'bool' ? 'true' : rest.shift());
      if (value === undefined) throw new UsageError(`flag needs an argument: ${arg}`);
      this.add(name, value);
    }
  }

  /** Adds a value to a flag of the table. `source` names its origin in a {@link UsageError}. */
  add(name: string, value: string, source = `"--${name}" flag`): void {
    const type = typeOfFlag(this.#table, name) ?? 'string';
    if (SYNTAX[type]?.test(value) === false) {
      throw new UsageError(`invalid argument "${value}" for ${source}: expected ${type}`);
    }
    const before = this.all(name);
    if (type === 'bool') this.#values.set(name, [String(/^[1t]/i.test(value))]);
    else this.#values.set(name, type === 'strings' ? commaList(value, before) : [...before, value]);
  }

  /** Like {@link add}, for the list of a configuration file, whose items may contain commas. */
  addList(name: string, items: readonly string[], source: string): void {
    this.add(name, items.join(','), source);
    this.#lists.set(name, items);
  }

  /** The items of the last value. */
  list(name: string): readonly string[] {
    return this.#lists.get(name) ?? commaList(this.text(name) ?? '');
  }

  /** Whether the flag was given, even if empty. */
  has(name: string): boolean {
    return this.#values.has(name);
  }

  /** Every value of a repeatable flag. */
  all(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  /** The last value, or the table's default. */
  text(name: string): string | undefined {
    const value = this.all(name).at(-1) ?? '';
    return value === '' ? this.#table.defaults?.[name] : value;
  }

  bool(name: string): boolean | undefined {
    const text = this.text(name);
    return text === undefined ? undefined : text === 'true';
  }

  /** Throws for a negative number, which no honoured flag allows. */
  count(name: string): number | undefined {
    const text = this.text(name);
    if (Number(text) < 0) throw new CommandError(`--${name} must not be negative.`);
    return text === undefined ? undefined : Number(text);
  }

  /** The given flags of one class, as `--name`, except those with an equivalent value. */
  unmet(kind: 'rejected' | 'ignored'): readonly string[] {
    const names = Object.keys(this.#table[kind]).filter((name) => {
      const value = this.text(name);
      return value !== undefined && this.#table.equivalents[name]?.includes(value) !== true;
    });
    // Without its value, a rejected `--name=false` would read as the opposite.
    const isOff = (name: string): boolean => kind === 'rejected' && this.text(name) === 'false';
    return names.map((name) => (isOff(name) ? `--${name}=false` : `--${name}`));
  }
}

interface Flag {
  readonly name: string;
  readonly type: FlagType;
  /** The value after `=`. */
  readonly inline: string | undefined;
}

function splitFlag(table: FlagTable, arg: string): Flag {
  const isPflag = table.syntax === 'pflag';
  const long = arg === '-h' ? '--help' : arg.replace(/^-v(?=\d)/, '-v=');
  const [, dashes, spelling, inline] = /^(--?)([^=]+)(?:=(.*))?$/s.exec(long) ?? [];
  if (spelling === undefined) {
    throw new UsageError(`"${table.program}" does not take any arguments, got ["${arg}"]`);
  }
  if (isPflag && dashes === '-' && spelling !== 'v') {
    throw new UsageError(`unknown shorthand flag: '${spelling.charAt(0)}' in ${arg}`);
  }
  const name = isPflag ? spelling.replaceAll('_', '-') : spelling;
  const type = typeOfFlag(table, name);
  if (type !== undefined) return { name, type, inline };
  throw new UsageError(
    isPflag ? `unknown flag: --${spelling}` : `flag provided but not defined: -${spelling}`,
    similarFlag(table, name),
  );
}
