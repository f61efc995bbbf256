/** Quotes and splits the words of commands as a POSIX shell does. */
import { escapeControls } from './escape-controls';

/**
 * Quotes a word for a POSIX shell, if it needs it. A word with control characters becomes `$'...'`,
 * so that the command can be shown on a terminal and still names the same bytes.
 */
export function quoteForShell(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  if (escapeControls(word) === word) return quoteVerbatim(word);
  return `$'${word.replace(/[^ -~]|['\\]/gu, octalEscapes)}'`;
}

/** Quotes a word of a command that is run and not shown. Unlike `$'...'`, this works in dash. */
export function quoteVerbatim(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

/** Three digits end an octal escape in every shell, unlike two in a hexadecimal one. */
function octalEscapes(text: string): string {
  return [...Buffer.from(text)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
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
