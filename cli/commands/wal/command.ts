/** `keelson wal inspect` and `keelson wal repair` on the command line. */
import type { Command } from 'commander';
import type { WalRepairFlags } from './wal';

/** Adds `keelson wal`. */
export function registerWal(program: Command): void {
  const wal = program.command('wal').description('Inspect or repair a write-ahead log (WAL).');
  const tool = (): typeof import('./wal') => require('./wal') as typeof import('./wal');
  wal
    .command('inspect <dir>')
    .description(
      "Print a WAL's segments, batches and corruption.\n\n" +
        'Read-only. DIR is the directory of a stopped member, such as .keelson/replica-1.',
    )
    .addHelpText('after', '\nExits with 1 if the WAL is corrupt.')
    .action(async (directory: string) => tool().runWalInspect(directory));
  wal
    .command('repair <dir>')
    .description(
      'Discard the corrupt part of a WAL.\n\n' +
        'For single-member clusters only. In a larger cluster the peers still have the data: ' +
        'replace the member with `keelson member remove` and `keelson member add`.',
    )
    .option('--accept-loss', 'confirm that acknowledged writes may be lost')
    .action(async (directory: string, flags: WalRepairFlags) =>
      tool().runWalRepair(directory, flags),
    );
}
