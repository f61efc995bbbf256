/** The rows of all sides as text. */
import { formatSeconds } from '../catch-up/sides';
import { formatValue, printCells, printColumns } from '../harness/comparison';
import type { Row } from './trial';

/** A row, and where it was measured. */
export interface PlacedRow extends Row {
  readonly side: string;
  readonly members: number;
}

const COLUMNS = [
  'longest put',
  'longest get',
  'failed probes',
  'elections',
  'duration',
  'settled after',
  'write rate',
];

/** One line, for while the run lasts. */
export function describeRow(row: PlacedRow): string {
  const figures = cellsOf(row).flatMap((cell, at) => (cell ? `${COLUMNS[at]} ${cell}` : []));
  const error = row.error === undefined ? '' : ` (${row.error})`;
  return `  ${row.title}: ${figures.join(', ')}${error}`;
}

/** A table for each size of cluster, with the sides of a chore next to each other. */
export function printTables(all: readonly PlacedRow[]): void {
  for (const members of new Set(all.map((row) => row.members))) {
    const rows = all.filter((row) => row.members === members);
    printColumns([describeMembers(members), 'store', ...COLUMNS]);
    for (const title of new Set(rows.map((row) => row.title))) {
      for (const row of rows.filter((each) => each.title === title)) {
        printCells([title, row.side, ...cellsOf(row)]);
      }
    }
    console.log();
  }
}

export function describeMembers(count: number): string {
  return count === 1 ? '1 member' : `${count} members`;
}

function cellsOf(row: Row): readonly string[] {
  const { puts, gets, durationMs, settledMs, bytesPerSecond } = row;
  const duration = formatSeconds(durationMs);
  const settled = settledMs === Infinity ? 'still busy' : formatSeconds(settledMs);
  return [
    `${formatValue(Math.round(puts.longestMs))} ms`,
    `${formatValue(Math.round(gets.longestMs))} ms`,
    String(puts.failures + gets.failures),
    String(row.elections),
    row.error === undefined ? duration : `failed after ${duration}`,
    settled,
    bytesPerSecond === undefined ? '' : `${formatValue(bytesPerSecond / 1e6)} MB/s`,
  ];
}
