/** Flags and help of `keelson snapshot`. */
import { Option, type Command } from 'commander';
import { CommandError } from '../../../base/failure';
import { outputOption, storeUserOptions } from '../../flags/flags';
import { machineApiOptions, membersOption } from '../../flags/machine-flags';
import { replicaCount, wholeNumber } from '../../flags/parsers';
import { etcdutlOptions } from './etcdutl-flags';
import type { RestoreFlags } from './restore';
import type { SalvageFlags } from './salvage';
import type { SnapshotConvertFlags, SnapshotOutputFlags, SnapshotSaveFlags } from './snapshot';

/** The flags of a restore that only a whole cluster has. */
const CLUSTER_FLAGS = ['replicas', 'members', 'apiPort', 'loadBalancer', 'tlsSan', 'keepClients'];

interface GivenDirectory {
  readonly dataDir?: string;
}

/** Adds `keelson snapshot`. */
export function registerSnapshot(program: Command): void {
  const snapshot = program.command('snapshot').description('Back up and restore the store.');
  const online = (): typeof import('./snapshot') =>
    require('./snapshot') as typeof import('./snapshot');
  const save = snapshot
    .command('save <file>')
    .description(
      'Save a snapshot of a running store.\n\n' +
        '--data-dir may also be a directory of openStore that is shared or closed. ' +
        'The snapshot includes every write acknowledged before the command started. The file appears only ' +
        'once it is complete and verified. It replaces an empty file or an earlier backup of ' +
        'the same store. Any other backup is kept as FILE.replaced, FILE.replaced.2 and so on.',
    )
    .option('--force', 'discard the file if it is not recognized as a backup')
    .option(
      '--serializable',
      'read from one replica; without a quorum, snapshot salvage may be needed',
    )
    .addOption(
      new Option('--format <format>', 'file format; etcdutl can restore only etcd')
        .choices(['keelson', 'etcd'])
        .default('keelson'),
    )
    .addOption(outputOption())
    .action(async (file: string, flags: SnapshotSaveFlags) =>
      online().runSnapshotSave(file, flags),
    );
  for (const option of storeUserOptions()) save.addOption(option);
  snapshot
    .command('convert <snapshot> <file>')
    .description("Write a keelson snapshot in etcd's format, for etcdutl.")
    .option('--force', 'discard the file if it is not recognized as a backup')
    .addOption(outputOption())
    .action(async (source: string, file: string, flags: SnapshotConvertFlags) =>
      online().runSnapshotConvert(source, file, flags),
    );
  snapshot
    .command('inspect <file>')
    .description('Verify a snapshot and print its metadata.')
    .addOption(outputOption())
    .addHelpText('after', '\nExits with 1 if the file is corrupt.')
    .action(async (file: string, flags: SnapshotOutputFlags) =>
      online().runSnapshotInspect(file, flags),
    );
  registerRestore(snapshot);
  registerSalvage(snapshot);
}

function registerSalvage(snapshot: Command): void {
  snapshot
    .command('salvage <dir> <file>')
    .description(
      'Save what is readable of a stopped, corrupt member.\n\n' +
        "DIR is a member's directory, the --data-dir of `keelson etcd`, or that of a cluster " +
        'with one member. It stays unchanged. FILE becomes a snapshot without history, for ' +
        '`keelson snapshot restore`. The command lists the keys that may be missing or ' +
        "outdated, and needs room for twice the member's state beside FILE.",
    )
    .option('--from <dirs...>', 'fill holes in its WAL from the WALs of these other members')
    .option('--allow-auth-off', 'save it without authentication if the damage has lost that')
    .option('--force', 'replace FILE if it exists')
    .addOption(outputOption())
    .addHelpText(
      'after',
      '\nExit code: 0 if nothing is lost, 2 if the snapshot is partial, 1 if none was saved.',
    )
    .action(async (directory: string, file: string, flags: SalvageFlags) => {
      await (require('./salvage') as typeof import('./salvage')).runSalvage(directory, file, flags);
    });
}

function registerRestore(snapshot: Command): void {
  const restore = snapshot
    .command('restore <file>')
    .description(
      'Create a new cluster from a snapshot.\n\n' +
        'A file from `etcdctl snapshot save` works too, with its leases, users and roles. So ' +
        'does the directory of a stopped member.\n\n' +
        'Start it with `keelson up`; with --members, it writes bundles as `keelson init` does. ' +
        'The cluster gets new IDs, and without --keep-clients new certificates.\n\n' +
        'With --name or an --initial-* flag, or without --data-dir, it writes one member for ' +
        '`keelson etcd`. Restore each member from the same file.\n\n' +
        'The revision is raised and the history dropped, so that clients of the old cluster ' +
        "relist. Only a takeover keeps both: the source is a stopped etcd's directory, and " +
        "--data-dir has that cluster's data, with no later write.\n\n" +
        'For the directories of openStore, call restoreStore of keelson/store instead.',
    )
    .option(
      '--data-dir <dir>',
      'new data directory; must be empty or not exist (default for one member: NAME.etcd)',
    )
    .option(
      '--replicas <n>',
      'number of replicas: 1, 3, 5 or 7 (default: as in the old cluster, or 3 if that is unknown)',
      replicaCount,
    )
    .option(
      '--keep-clients <dir>',
      'old directory of keelson up, or with --members of keelson init; keeps its kubeconfigs and tokens valid',
    )
    .addOption(membersOption().conflicts('replicas'))
    .option(
      '--bump-revision <n>',
      'amount to add to the revision; must exceed the number of writes since the snapshot; ' +
        '0 keeps the history',
      wholeNumber(0, Number.MAX_SAFE_INTEGER),
    )
    .option('--mark-compacted', 'raise the revision even in a takeover')
    .option('--skip-hash-check', "accept a stopped etcd's data directory or db file")
    .action(async (file: string, flags: Omit<RestoreFlags, 'dataDir'> & GivenDirectory) => {
      const run = require('./restore') as typeof import('./restore');
      const isGiven = (name: string): boolean => restore.getOptionValueSource(name) === 'cli';
      const isMember =
        memberOptions.some((option) => isGiven(option.attributeName())) ||
        !['dataDir', ...CLUSTER_FLAGS].some(isGiven);
      const { name = 'default', dataDir = isMember ? `${name}.etcd` : undefined } = flags;
      if (dataDir === undefined) throw new CommandError('--data-dir is required.');
      if (flags.markCompacted === true && flags.bumpRevision === 0) {
        throw new CommandError('--mark-compacted requires a --bump-revision above 0.');
      }
      const action = isMember ? run.runMemberRestore : run.runSnapshotRestore;
      await action(file, { ...flags, dataDir });
    });
  for (const option of [...machineApiOptions(), ...etcdutlOptions()]) restore.addOption(option);
  const memberOptions = [
    new Option('--name <name>', 'name of the one member to restore (default: default)'),
    new Option('--initial-cluster <name=url,...>', 'peer URLs of all members of the new cluster'),
    new Option('--initial-cluster-token <token>', 'any text; the same for all members'),
    new Option('--initial-advertise-peer-urls <urls>', "this member's peer URLs"),
  ];
  for (const option of memberOptions) {
    restore.addOption(option.conflicts(CLUSTER_FLAGS));
  }
}
