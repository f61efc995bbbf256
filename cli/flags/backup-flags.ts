/** Flags of scheduled backups. */
import { InvalidArgumentError, Option } from 'commander';
import { wholeNumber } from './parsers';

const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600, d: 86_400 };
const INTERVAL_SECONDS_MAX = 365 * 86_400;

/** The flags of `BackupOptions`. */
export function backupOptions(): readonly Option[] {
  return [
    new Option('--backup-dir <dir>', 'save verified snapshots to this directory on a schedule'),
    new Option(
      '--backup-interval <time>',
      'time between backups, such as 30m, 6h or 1d (default: 1h)',
    ).argParser(backupIntervalMs),
    new Option('--backup-keep <n>', 'number of backups to keep (default: 24)').argParser(
      wholeNumber(1, 100_000),
    ),
  ];
}

/** Parses `6h` or `1h30m`. File names have whole seconds, so that is the smallest unit. */
function backupIntervalMs(text: string): number {
  const parts = /^(\d+[smhd])+$/.test(text) ? [...text.matchAll(/(\d+)(.)/g)] : [];
  const seconds = parts.reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (UNIT_SECONDS[unit] ?? 0),
    0,
  );
  if (seconds >= 1 && seconds <= INTERVAL_SECONDS_MAX) return seconds * 1000;
  throw new InvalidArgumentError('Must be a duration such as 30m, 1h30m or 1d, from 1s to 365d.');
}
