/** Flags and help of `keelson snapshot`. */
import type { Command } from 'commander';
import type { RestoreOptions } from '../../../runtime/admin/restore';
import { outputOption, storeOptions } from '../../flags/flags';
import { replicaCount, wholeNumber } from '../../flags/parsers';
import type { SnapshotOutputFlags, SnapshotSaveFlags } from './snapshot';

/** More than any cluster writes between its last backup and its end. */
const BUMP_REVISION = 1_000_000_000;

/** Adds `keelson snapshot`. */
export function registerSnapshot(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .description('Back up the store while it runs, and begin a new cluster with a backup.');
  const online = (): typeof import('./snapshot') =>
    require('./snapshot') as typeof import('./snapshot');
  const save = snapshot
    .command('save <file>')
    .description(
      'Save the state of the store as one file, while it serves.\n\n' +
        'Every write that was answered before is in it. The file gets its name when it is whole ' +
        'and checked.',
    )
    .option('--serializable', 'what one replica has, perhaps old, without asking the leader')
    .addOption(outputOption())
    .action(async (file: string, flags: SnapshotSaveFlags) =>
      online().runSnapshotSave(file, flags),
    );
  for (const option of storeOptions()) save.addOption(option);
  snapshot
    .command('inspect <file>')
    .description('Check a whole snapshot and print what it holds.')
    .addOption(outputOption())
    .addHelpText('after', '\nThe exit code is 1 if the file is damaged; the place is named.')
    .action(async (file: string, flags: SnapshotOutputFlags) =>
      online().runSnapshotInspect(file, flags),
    );
  snapshot
    .command('restore <file>')
    .description(
      'Make a new cluster of a snapshot, which `keelson up` then starts.\n\n' +
        'It has ids, certificates and revisions of its own: whoever kept something of the old ' +
        'cluster is told to read anew, and never takes an old revision for a new one.',
    )
    .requiredOption('--data-dir <dir>', 'where it is to be: a directory that is empty or not there')
    .option('--replicas <n>', 'how many replicas: 1, 3, 5 or 7', replicaCount, 3)
    .option(
      '--bump-revision <n>',
      'how far the revision moves on: more than the old cluster wrote after the snapshot',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
      BUMP_REVISION,
    )
    .action(async (file: string, flags: RestoreOptions) => {
      const { runSnapshotRestore } = require('./restore') as typeof import('./restore');
      await runSnapshotRestore(file, flags);
    });
}
