/** Flags and help of `keelson snapshot`. */
import type { Command } from 'commander';
import type { RestoreOptions } from '../../../runtime/admin/restore';
import { outputOption, storeOptions } from '../../flags/flags';
import { machineApiOptions, membersOption } from '../../flags/machine-flags';
import { replicaCount, wholeNumber } from '../../flags/parsers';
import type { SnapshotOutputFlags, SnapshotSaveFlags } from './snapshot';

/** More than any cluster writes between its last backup and its end. */
const BUMP_REVISION = 1_000_000_000;

/** Adds `keelson snapshot`. */
export function registerSnapshot(program: Command): void {
  const snapshot = program.command('snapshot').description('Back up and restore the store.');
  const online = (): typeof import('./snapshot') =>
    require('./snapshot') as typeof import('./snapshot');
  const save = snapshot
    .command('save <file>')
    .description(
      'Save a snapshot of a running store.\n\n' +
        'It includes every write acknowledged before the command started. The file appears only ' +
        'once it is complete and verified. It replaces an empty file or an earlier snapshot, ' +
        'also a compressed or encrypted one.',
    )
    .option('--force', 'replace the file even if it is not a snapshot')
    .option('--serializable', 'read from one replica without quorum; may be stale')
    .addOption(outputOption())
    .action(async (file: string, flags: SnapshotSaveFlags) =>
      online().runSnapshotSave(file, flags),
    );
  for (const option of storeOptions()) save.addOption(option);
  snapshot
    .command('inspect <file>')
    .description('Verify a snapshot and print its metadata.')
    .addOption(outputOption())
    .addHelpText('after', '\nExits with 1 and prints the byte offset if the file is corrupt.')
    .action(async (file: string, flags: SnapshotOutputFlags) =>
      online().runSnapshotInspect(file, flags),
    );
  const restore = snapshot
    .command('restore <file>')
    .description(
      'Create a new cluster from a snapshot.\n\n' +
        'A file from `etcdctl snapshot save` works too, given etcd and etcdutl on PATH.\n\n' +
        'Start it with `keelson up`; with --members, it writes bundles as `keelson init` does. ' +
        'The cluster gets new IDs and certificates and a higher revision, so ' +
        'clients of the old cluster relist instead of trusting stale caches.',
    )
    .requiredOption('--data-dir <dir>', 'new data directory; must be empty or not exist')
    .option('--replicas <n>', 'number of replicas: 1, 3, 5 or 7', replicaCount, 3)
    .addOption(membersOption().conflicts('replicas'))
    .option(
      '--bump-revision <n>',
      'amount to add to the revision; must exceed the number of writes since the snapshot',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
      BUMP_REVISION,
    )
    .action(async (file: string, flags: RestoreOptions) => {
      const { runSnapshotRestore } = require('./restore') as typeof import('./restore');
      await runSnapshotRestore(file, flags);
    });
  for (const option of machineApiOptions()) restore.addOption(option);
}
