/** Classifies the flags of an upstream program by what its stand-in does with them. */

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
  readonly equivalents: Readonly<Record<string, readonly string[]>>;
}

/** Returns undefined for an unknown flag. */
export function typeOfFlag(table: FlagTable, name: string): FlagType | undefined {
  const classes = [table.honoured, table.rejected, table.ignored];
  return classes.find((flags) => Object.hasOwn(flags, name))?.[name];
}

/** The output of `--help`. controller-runtime searches it for lines that start with a flag. */
export function helpText(table: FlagTable): string {
  const lines = (flags: FlagTypes): string[] =>
    Object.entries(flags).map(([name, type]) => {
      const usage = type === 'bool' ? `--${name}` : `--${name} ${type}`;
      const values = table.equivalents[name]?.join(', ');
      return values === undefined ? `  ${usage}` : `  ${usage} (accepted: ${values})`;
    });
  return [
    `keelson's stand-in for ${table.program}, written by \`keelson envtest\`.`,
    '\nHonoured:',
    ...lines(table.honoured),
    '\nRejected, because ignoring them would weaken security:',
    ...lines(table.rejected),
    '\nIgnored with a warning:',
    ...lines(table.ignored),
  ].join('\n');
}
