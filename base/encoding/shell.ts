/** Quotes and splits the words of commands as a POSIX shell does. */

/** Quotes a word for a POSIX shell, if it needs it. */
export function quoteForShell(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

const QUOTED = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)/gs;

/** Splits at spaces and removes quotes. Throws a `RangeError` for other syntax of a shell. */
export function splitWords(command: string): readonly string[] {
  const [special] = /['"\\|&;<>`$]/.exec(command.replace(QUOTED, '')) ?? [];
  if (special !== undefined) {
    throw new RangeError(
      `'"\\`.includes(special)
        ? `the command has an unmatched ${special}`
        : `"${special}" needs a shell; put the command into a script`,
    );
  }
  const words = command.match(/(?:'[^']*'|"(?:[^"\\]|\\.)*"|\\.|[^\s'"\\])+/gs) ?? [];
  return words.map((word) =>
    word.replace(
      QUOTED,
      (_, single?: string, double?: string, escaped?: string) =>
        single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? '',
    ),
  );
}
