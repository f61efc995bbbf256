/** Flags and help of `keelson replica`. */
import { Option, type Command } from 'commander';
import type { LogOptions } from '../../../runtime/options';
import type { StartReplicaOptions } from '../../../runtime/replica/start-replica';
import { dataDirOption, logOptions, retentionOptions } from '../../flags/flags';
import { address, hexId, memberList, memberName } from '../../flags/parsers';

/** Adds `keelson replica`. */
export function registerReplica(program: Command): void {
  const command = program
    .command('replica')
    .description(
      'Run one replica by hand. `keelson up` does this for you.\n\n' +
        'Either a member of the cluster in --data-dir, or, on machines of their own, one of ' +
        '--members with its own --member-dir and certificates.',
    )
    .requiredOption('--name <name>', 'which member this is', memberName)
    .addOption(dataDirOption())
    .option('--existing', 'refuse to start on an empty directory')
    .option(
      '--members <name=host:port,...>',
      'all members of the cluster; name/id=host:port for those that were added later',
      memberList,
    )
    .option('--join', 'this member was added to a running cluster, and starts empty')
    .option('--cluster-id <id>', 'id of the cluster: 16 hex digits, the same everywhere', hexId)
    .option('--member-dir <dir>', "this member's own directory")
    .option('--ca <file>', "the store's authority (PEM)")
    .option('--cert <file>', 'certificate with the DNS names NAME and peer.<cluster id> (PEM)')
    .option('--key <file>', 'key of --cert (PEM)')
    .option('--insecure-plaintext', 'no TLS: anyone who reaches the port can do everything')
    .addOption(
      new Option('--profile <profile>', 'times of Raft: one machine, any network, or one rack')
        .choices(['up', 'default', 'fast'])
        .default('default'),
    )
    .option(
      '--metrics-listen <host:port>',
      'serve /livez, /readyz, /healthz, /metrics and /version there, plain HTTP',
      address,
    )
    .action(async (flags: StartReplicaOptions & LogOptions) => {
      const { runReplica } = require('./replica') as typeof import('./replica');
      await runReplica(flags);
    });
  for (const option of [...retentionOptions(), ...logOptions()]) command.addOption(option);
}
