/** Classifies the flags of an upstream program by what keelson does with them. */
import { misspelledName } from '../../../base/arguments/typos';

/** `strings` is comma-separated, and accumulates when repeated. */
export type FlagType = 'bool' | 'int' | 'duration' | 'string' | 'strings';

type FlagTypes = Readonly<Record<string, FlagType>>;

/** All flags of a program. Each is in exactly one of the three classes. */
export interface FlagTable {
  readonly program: string;
  /** The Go package that parses them. `flag` accepts `-name` as well as `--name`. */
  readonly syntax: 'flag' | 'pflag';
  readonly honoured: FlagTypes;
  /** An error, because ignoring the flag would weaken security. */
  readonly rejected: FlagTypes;
  /** Named in a warning. */
  readonly ignored: FlagTypes;
  /** Values of rejected and ignored flags that pass silently: keelson satisfies them anyway. */
  readonly equivalents: Readonly<Record<string, readonly string[] | undefined>>;
  /** Why an ignored flag is not needed, where a user may doubt that. */
  readonly reasons?: Readonly<Record<string, string | undefined>>;
  /** What each flag does, for `--help`. */
  readonly descriptions?: Readonly<Record<string, string | undefined>>;
  /** The default values of honoured flags. */
  readonly defaults?: Readonly<Record<string, string | undefined>>;
}

/** All that a {@link FlagTable} says about one flag. */
export interface FlagRow {
  readonly treatment: 'honoured' | 'rejected' | 'ignored';
  readonly type: FlagType;
  readonly byDefault?: string | undefined;
  readonly equivalents?: readonly string[];
}

/** The table of a program that uses Go's `flag` package. */
export function flagTableOf(program: string, rows: Readonly<Record<string, FlagRow>>): FlagTable {
  const sorted = Object.entries(rows).sort(([a], [b]) => (a < b ? -1 : 1));
  const typesOf = (wanted: FlagRow['treatment']): FlagTypes =>
    Object.fromEntries(
      sorted.filter(([, row]) => row.treatment === wanted).map(([name, row]) => [name, row.type]),
    );
  return {
    program,
    syntax: 'flag',
    honoured: typesOf('honoured'),
    rejected: typesOf('rejected'),
    ignored: typesOf('ignored'),
    equivalents: Object.fromEntries(sorted.map(([name, row]) => [name, row.equivalents])),
    defaults: Object.fromEntries(sorted.map(([name, row]) => [name, row.byDefault])),
  };
}

/** Returns undefined for an unknown flag. */
export function typeOfFlag(table: FlagTable, name: string): FlagType | undefined {
  const classes = [table.honoured, table.rejected, table.ignored];
  return classes.find((flags) => Object.hasOwn(flags, name))?.[name];
}

/** The flag that an unknown name is probably meant to be. */
export function similarFlag(table: FlagTable, name: string): string | undefined {
  const names = [table.honoured, table.rejected, table.ignored].flatMap(Object.keys);
  return misspelledName(name, names);
}

/** The output of `--help`. controller-runtime searches it for lines that start with a flag. */
export function helpText(
  table: FlagTable,
  heading = `keelson's stand-in for ${table.program}, written by \`keelson envtest\`.`,
): string {
  const lines = (flags: FlagTypes): string[] =>
    Object.entries(flags).flatMap(([name, type]) => {
      const description = table.descriptions?.[name];
      return [usageLine(table, name, type), ...(description ? [`        ${description}`] : [])];
    });
  return [
    heading,
    '\nHonoured:',
    ...lines(table.honoured),
    '\nRejected, because ignoring them would be unsafe:',
    ...lines(table.rejected),
    '\nIgnored with a warning:',
    ...lines(table.ignored),
  ].join('\n');
}

function usageLine(table: FlagTable, name: string, type: FlagType): string {
  const usage = type === 'bool' ? `--${name}` : `--${name} ${type}`;
  const byDefault = table.defaults?.[name];
  if (byDefault !== undefined) return `  ${usage} (default: ${byDefault})`;
  const reason = table.reasons?.[name];
  if (reason !== undefined) return `  ${usage} (${reason})`;
  const values = table.equivalents[name]?.join(', ') ?? '';
  return values === '' ? `  ${usage}` : `  ${usage} (accepted: ${values})`;
}
