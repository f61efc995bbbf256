/** Formats commands that are printed for the user to run. */

/** Quotes a word for a POSIX shell, if it needs it. */
export function quoteForShell(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
