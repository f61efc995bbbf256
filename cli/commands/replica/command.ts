/** Flags and help of `keelson replica`. */
import { Option, type Command } from 'commander';
import { LOG_SETTINGS } from '../../../setup/settings/cluster-settings';
import type { LogOptions } from '../../../setup/settings/options';
import type { StartReplicaOptions } from '../../../runtime/replica/start-replica';
import {
  MEMBER_SETTINGS,
  REPLICA_NETWORK_SETTINGS,
  DATA_SETTINGS,
  SLOW_SETTINGS,
} from '../../../setup/settings/store-settings';
import { dataDirOption } from '../../flags/flags';
import { memberList, memberName } from '../../flags/parsers';
import { flagsOf } from '../../flags/setting-flags';

/** Adds `keelson replica`. */
export function registerReplica(program: Command): void {
  const command = program
    .command('replica')
    .description(
      'Run a single store replica.\n\n' +
        '`keelson up` normally does this. Runs a member of the cluster in --data-dir or, for a ' +
        'multi-host cluster, one of --members with its own --member-dir and certificates.',
    )
    .requiredOption('--name <name>', 'member name', memberName)
    .addOption(dataDirOption())
    .option('--existing', 'fail if the member directory is empty')
    .addOption(new Option('--store-faults', 'ask `keelson up` about faults').hideHelp())
    .option('--backup-dir <dir>', 'found no empty cluster beside its backups there')
    .option(
      '--members <name=host:port,...>',
      'all cluster members; use name/id=host:port for members added later',
      memberList,
    )
    .action(async (flags: StartReplicaOptions & LogOptions) => {
      const { runReplica } = require('./replica') as typeof import('./replica');
      await runReplica(flags);
    });
  const tables = [
    MEMBER_SETTINGS,
    REPLICA_NETWORK_SETTINGS,
    DATA_SETTINGS,
    LOG_SETTINGS,
    SLOW_SETTINGS,
  ];
  for (const option of tables.flatMap(flagsOf)) {
    command.addOption(option.long === '--join-user' ? option.env('KEELSON_JOIN_USER') : option);
  }
}
