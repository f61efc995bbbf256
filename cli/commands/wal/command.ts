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
      'Repair a WAL whose member cannot recover by itself.\n\n' +
        'DIR is the directory of a stopped member of a store, or of startRaftNode. Without ' +
        '--accept-loss, it only makes a repair that loses nothing. It keeps a copy of the old WAL. ' +
        'For a single member, use `keelson repair`.',
    )
    .option('--from <dirs...>', 'fill holes from the WALs of these other members')
    .option('--accept-loss', 'for startRaftNode: give up the entries from the first hole on')
    .option('--forget <ids...>', 'with --accept-loss, give up the addition of these members')
    .action(async (directory: string, flags: WalRepairFlags) =>
      tool().runWalRepair(directory, flags),
    );
}
