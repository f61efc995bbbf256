/** Writes command results to stdout. */
import { escapeControls, escapeLines } from '../../base/encoding/escape-controls';
import { plainKey, showBytes } from '../../base/encoding/key-text';
import { renderTable } from '../../base/table';

export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** A key for stdout. A terminal gets every illegible byte escaped, and a program plain UTF-8. */
export function keyText(key: Uint8Array): string {
  return process.stdout.isTTY ? showBytes(key) : plainKey(key);
}

/** Prints a value as indented JSON. */
export function printJson(value: unknown): void {
  print(escapeLines(JSON.stringify(value, undefined, 2)));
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
