/** Flags and help of `keelson replica`. */
import type { Command } from 'commander';
import type { LogOptions } from '../../../runtime/options';
import type { StartReplicaOptions } from '../../../runtime/replica/start-replica';
import { dataDirOption, logOptions, retentionOptions } from '../../flags/flags';
import { replicaNetworkOptions } from '../../flags/machine-flags';
import { hexId, memberList, memberName } from '../../flags/parsers';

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
    .option(
      '--members <name=host:port,...>',
      'all cluster members; use name/id=host:port for members added later',
      memberList,
    )
    .option('--join', 'join a running cluster after `keelson member add`')
    .option('--cluster-id <id>', 'cluster ID: 16 hex digits, the same on all members', hexId)
    .option('--member-dir <dir>', "this member's data directory")
    .option('--ca <file>', "the store's CA certificate (PEM)")
    .option('--cert <file>', 'certificate with the DNS names NAME and peer.<cluster id> (PEM)')
    .option('--key <file>', 'private key for --cert (PEM)')
    .option('--insecure-plaintext', 'disable TLS: anyone who can reach the port has full access')
    .action(async (flags: StartReplicaOptions & LogOptions) => {
      const { runReplica } = require('./replica') as typeof import('./replica');
      await runReplica(flags);
    });
  const shared = [...replicaNetworkOptions(), ...retentionOptions(), ...logOptions()];
  for (const option of shared) command.addOption(option);
}
