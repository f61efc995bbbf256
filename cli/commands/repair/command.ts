/** Flags and help of `keelson repair`. */
import type { Command } from 'commander';
import type { RepairFlags } from './repair';

/** Adds `keelson repair`. */
export function registerRepair(program: Command): void {
  program
    .command('repair <dir>')
    .description(
      'Make a single member go on with what is readable.\n\n' +
        "DIR is a stopped member's directory, the --data-dir of `keelson etcd`, or that of a " +
        'cluster with one member. The member keeps its IDs and certificates. A store loses its ' +
        'history, and its revision is raised, so that clients list again. The command lists the ' +
        'keys that may be missing or outdated, and keeps the old files in DIR. It needs room ' +
        "for three times the member's state. If it is interrupted, run it again.",
    )
    .option('--allow-auth-off', 'go on without authentication if the damage has lost that')
    .action(async (directory: string, flags: RepairFlags) => {
      await (require('./repair') as typeof import('./repair')).runRepair(directory, flags);
    });
}
