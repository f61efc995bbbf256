/** Rows of text in columns, as commands print them. */

/** Pads every column but the last to its widest cell; numbers are not special. */
export function renderTable(rows: readonly (readonly string[])[]): string {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [i, cell] of row.entries()) widths[i] = Math.max(widths[i] ?? 0, widthOf(cell));
  }
  const lines = rows.map((row) =>
    row
      .map((cell, i) =>
        i === row.length - 1 ? cell : cell + ' '.repeat((widths[i] ?? 0) - widthOf(cell)),
      )
      .join('  ')
      .trimEnd(),
  );
  return `${lines.join('\n')}\n`;
}

/** The library is slow to load, and most tables have only ASCII. */
function widthOf(cell: string): number {
  if (!/[^ -~]/.test(cell)) return cell.length;
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  const library = require('./bundled/string-width') as typeof import('./bundled/string-width');
  return library.stringWidth(cell);
}
