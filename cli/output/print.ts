/**
 * Writes the output of commands. Keys, names and error texts come from users, so every function
 * escapes what a terminal would interpret. Only {@link printValue} gives a program the exact data.
 * Lint keeps the other files of `cli/` from the standard streams.
 */
import { styleText } from 'node:util';
import { escapeControls, escapeLines } from '../../base/encoding/escape-controls';
import { plainKey, showBytes, showValue } from '../../base/encoding/key-text';
import { renderTable } from '../../base/table';

/** A line, and how a terminal with colours shows it. */
export type StyledLine = readonly [
  text: string,
  style?: 'bold' | 'yellow' | 'green' | 'red' | 'cyan' | undefined,
];

/** Prints one line: a newline in it is escaped too. Compact JSON keeps its value. */
export function print(line: string): void {
  process.stdout.write(`${escapeControls(line)}\n`);
}

/** Prints text that has several lines. */
export function printLines(text: string): void {
  process.stdout.write(`${escapeLines(text)}\n`);
}

/** Like {@link print}, to stderr. */
export function printError(line: string): void {
  process.stderr.write(`${escapeControls(line)}\n`);
}

/** Like {@link printLines}, to stderr. */
export function printErrorLines(text: string): void {
  process.stderr.write(`${escapeLines(text)}\n`);
}

/** Prints a question to stderr, and leaves the cursor after it. */
export function printPrompt(question: string): void {
  process.stderr.write(`${escapeControls(question)} `);
}

/** Prints data and a newline: escaped on a terminal, and byte for byte into a pipe or a file. */
export function printValue(value: Uint8Array | string): void {
  const bytes = typeof value === 'string' ? Buffer.from(value) : value;
  if (process.stdout.isTTY) printLines(showValue(bytes));
  else process.stdout.write(Buffer.concat([bytes, Buffer.from('\n')]));
}

/** A key for {@link printValue}. A terminal gets each illegible byte escaped, a program UTF-8. */
export function keyText(key: Uint8Array): string {
  return process.stdout.isTTY ? showBytes(key) : plainKey(key);
}

/** Prints a value as indented JSON. */
export function printJson(value: unknown): void {
  printLines(JSON.stringify(value, undefined, 2));
}

/** Prints the given columns of each row under a header; a missing value is shown as `-`. */
export function printTable<Column extends string>(
  columns: readonly Column[],
  rows: readonly Record<Column, string | number | null>[],
): void {
  const cells = rows.map((row) =>
    columns.map((column) => escapeControls(String(row[column] ?? '-'))),
  );
  process.stdout.write(renderTable([[...columns], ...cells]));
}

/** Prints lines, in their styles if stdout is a terminal with colours. */
export function printStyled(lines: readonly StyledLine[]): void {
  const hasColors = process.stdout.isTTY && process.stdout.hasColors();
  for (const [text, style] of lines) {
    const line = escapeControls(text);
    process.stdout.write(`${hasColors && style !== undefined ? styleText(style, line) : line}\n`);
  }
}

/** Clears the screen, and cuts long lines off until {@link WRAP}. */
const CLEAR = '\x1b[H\x1b[J\x1b[?7l';
const WRAP = '\x1b[?7h';

/** Whether stdout is a terminal on which {@link redraw} works. */
export function canRedraw(): boolean {
  return process.stdout.isTTY && process.env['TERM'] !== 'dumb';
}

/** Replaces the screen with the text that `render` makes for its height. */
export function redraw(render: (rows: number | undefined) => string): void {
  const text = render(process.stdout.rows || undefined);
  process.stdout.write(`${CLEAR}${escapeLines(text)}\n${WRAP}`);
}
