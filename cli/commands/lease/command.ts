/** `keelson lease …`: its commands, flags and help. */
import type { Command } from 'commander';
import { STORE_LIMITS } from '../../../store';
import { outputOption, storeUserOptions } from '../../flags/flags';
import { hexId, wholeNumber } from '../../flags/parsers';
import type { LeaseFlags } from './lease';

/** Adds the commands. */
export function registerLease(program: Command): void {
  const lease = program
    .command('lease')
    .description(
      'Grant, renew and revoke store leases.\n\n' +
        'Keys attached to a lease are deleted when it expires.',
    )
    .addHelpText(
      'after',
      '\nExamples:\n' +
        '  ID=$(keelson lease grant 60)\n' +
        '  keelson kv put /here yes --lease $ID\n' +
        '  keelson lease keep-alive $ID',
    );
  const commands = (): typeof import('./lease') => require('./lease') as typeof import('./lease');
  const add = (name: string, description: string): Command => {
    const command = lease.command(name).description(description).addOption(outputOption());
    for (const option of storeUserOptions()) command.addOption(option);
    return command;
  };
  add('grant', 'Grant a lease and print its ID.')
    .argument('<seconds>', 'time to live (TTL)', wholeNumber(1, STORE_LIMITS.leaseTtlSecondsMax))
    .option('--id <id>', 'lease ID: 16 hex digits (default: random)', hexId)
    .action(async (ttlSeconds: number, flags: LeaseFlags & { id?: string }) =>
      commands().runLeaseGrant(ttlSeconds, flags),
    );
  add('revoke', 'Revoke a lease and delete its keys.')
    .argument('<id>', 'lease ID', hexId)
    .action(async (id: string, flags: LeaseFlags) => commands().runLeaseRevoke(id, flags));
  add('keep-alive', 'Keep renewing a lease until interrupted.')
    .argument('<id>', 'lease ID', hexId)
    .option('--once', 'renew once and exit')
    .action(async (id: string, flags: LeaseFlags & { once?: boolean }) =>
      commands().runLeaseKeepAlive(id, flags),
    );
  add('list', 'List lease IDs in order of expiry.').action(async (flags: LeaseFlags) =>
    commands().runLeaseList(flags),
  );
  add('time-to-live', 'Print the remaining TTL of a lease.')
    .argument('<id>', 'lease ID', hexId)
    .option('--keys', 'also print the attached keys')
    .action(async (id: string, flags: LeaseFlags & { keys?: boolean }) =>
      commands().runLeaseTimeToLive(id, flags),
    );
}
