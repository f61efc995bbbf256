/** `keelson wal inspect` and `keelson wal repair` on the command line. */
import type { Command } from 'commander';
import type { WalRepairFlags } from './wal';

/** Adds `keelson wal`. */
export function registerWal(program: Command): void {
  const wal = program
    .command('wal')
    .description("Look into a member's log, or go on without a damaged part of it.");
  const tool = (): typeof import('./wal') => require('./wal') as typeof import('./wal');
  wal
    .command('inspect <dir>')
    .description(
      'Print the segments, batches and the first damage of a log; nothing is changed.\n\n' +
        'DIR is the directory of a member that does not run, like .keelson/replica-1.',
    )
    .addHelpText('after', '\nThe exit code is 1 if the log is damaged.')
    .action(async (directory: string) => tool().runWalInspect(directory));
  wal
    .command('repair <dir>')
    .description(
      'Go on with what is left of a damaged log. Only for the only member of a cluster:\n' +
        'a member of a larger one is replaced (keelson member remove, keelson member add),\n' +
        'since the others have what it lost.',
    )
    .option('--accept-loss', 'acknowledged writes may be lost: yes')
    .action(async (directory: string, flags: WalRepairFlags) =>
      tool().runWalRepair(directory, flags),
    );
}
