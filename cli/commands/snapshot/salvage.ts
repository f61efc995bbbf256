/** `keelson snapshot salvage`. */
import { plainKey, showBytes } from '../../../base/encoding/key-text';
import { salvageDirectory, type SalvageSettings } from '../../../backup/save/salvage';
import type { DoubtfulRange, SalvageReport } from '../../../backup/damaged/salvage-damaged';
import { print, printJson } from '../../output/print';
import { withProgress } from '../../output/progress-line';
import { exitOnSignal } from '../exit-on-signal';
import type { SnapshotOutputFlags } from './snapshot';

export type SalvageFlags = SalvageSettings & SnapshotOutputFlags;

const PARTIAL_EXIT_CODE = 2;
const CAUSES: Record<DoubtfulRange['cause'], string> = {
  unreadable: 'The last values of these keys are lost. Any that was saved is older',
  replayed: 'The last writes to these keys could not be replayed exactly',
  unlocated: 'Changes are lost, and it is unknown which keys they concerned',
  lostWrites: 'The WAL lacks entries that the readable state does not have either',
};

/** Salvages a member, and prints what is lost. */
export async function runSalvage(
  directory: string,
  file: string,
  flags: SalvageFlags,
): Promise<void> {
  exitOnSignal();
  const report = await withProgress((show) => salvageDirectory(directory, file, flags, show));
  if (!report.isComplete) process.exitCode = PARTIAL_EXIT_CODE;
  if (flags.output === 'json') printAsJson(file, report);
  else printReport(file, report);
}

function printAsJson(file: string, report: SalvageReport): void {
  const ranges = report.ranges.map(({ start, end, ...rest }) => ({
    start: plainKey(start),
    end: end === undefined ? null : plainKey(end),
    ...rest,
  }));
  printJson({ file, ...report, ranges });
}

function printReport(file: string, report: SalvageReport): void {
  const { revision, keys, bytes, damage, peers } = report;
  for (const line of damage) print(line);
  print(`${file} saved: revision ${revision}, ${keys} keys, ${bytes} bytes, no history`);
  printLosses(report);
  if (peers > 0) print('The other members of its cluster may have later writes.');
  print('Restore it into a new directory with keelson snapshot restore.');
}

/** Prints whether a salvage is complete, and otherwise what it may lack. */
export function printLosses({ isComplete, ranges, losses }: SalvageReport): void {
  if (isComplete) print('Complete: it has all keys, leases, users and roles of the member.');
  else if (ranges.length === 0) print('PARTIAL: it has all keys of the member.');
  else print('PARTIAL: keys in these ranges may be missing, outdated, or deleted since.');
  for (const [cause, heading] of Object.entries(CAUSES)) {
    const caused = ranges.filter((range) => range.cause === cause);
    if (caused.length > 0) print(`${heading}:`);
    for (const range of caused) print(`  ${describeRange(range)} (${range.savedKeys} saved)`);
  }
  for (const line of losses) print(line);
}

/** A key with a zero byte appended is the one right after that key. */
function describeRange({ start, end }: DoubtfulRange): string {
  const show = (key: Uint8Array): string => `"${showBytes(key)}"`;
  const last = end?.at(-1) === 0 ? end.subarray(0, -1) : undefined;
  if (last !== undefined && Buffer.compare(start, last) === 0) return show(start);
  if (start.length === 0 && end === undefined) return 'all keys';
  const from = start.at(-1) === 0 ? `after ${show(start.subarray(0, -1))}` : `from ${show(start)}`;
  const to = last ? `through ${show(last)}` : end ? `before ${show(end)}` : 'to the last key';
  return `${start.length === 0 ? 'from the first key' : from}, ${to}`;
}
