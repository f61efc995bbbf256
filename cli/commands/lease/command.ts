/** `keelson lease …`: its commands, flags and help. */
import type { Command } from 'commander';
import { STORE_LIMITS } from '../../../store';
import { outputOption, storeOptions } from '../../flags/flags';
import { hexId, wholeNumber } from '../../flags/parsers';
import type { LeaseFlags } from './lease';

/** Adds the commands. */
export function registerLease(program: Command): void {
  const lease = program
    .command('lease')
    .description('Grant, renew and end leases of the store: keys that go when nobody renews them.')
    .addHelpText(
      'after',
      '\nExamples:\n' +
        '  ID=$(keelson lease grant 60)\n' +
        '  keelson kv put /here yes --lease $ID\n' +
        '  keelson lease keep-alive $ID           renews it until it is stopped',
    );
  const commands = (): typeof import('./lease') => require('./lease') as typeof import('./lease');
  const add = (name: string, description: string): Command => {
    const command = lease.command(name).description(description).addOption(outputOption());
    for (const option of storeOptions()) command.addOption(option);
    return command;
  };
  add('grant', 'Grant a lease and print its id.')
    .argument(
      '<seconds>',
      'how long it lives without renewal',
      wholeNumber(1, STORE_LIMITS.leaseTtlSecondsMax),
    )
    .option('--id <id>', 'its id: 16 hex digits (default: the store draws one)', hexId)
    .action(async (ttlSeconds: number, flags: LeaseFlags & { id?: string }) =>
      commands().runLeaseGrant(ttlSeconds, flags),
    );
  add('revoke', 'End a lease and delete its keys.')
    .argument('<id>', 'the lease', hexId)
    .action(async (id: string, flags: LeaseFlags) => commands().runLeaseRevoke(id, flags));
  add('keep-alive', 'Renew a lease, again and again until it is stopped.')
    .argument('<id>', 'the lease', hexId)
    .option('--once', 'renew it once')
    .action(async (id: string, flags: LeaseFlags & { once?: boolean }) =>
      commands().runLeaseKeepAlive(id, flags),
    );
  add('list', 'Print the ids of all leases, the first to end first.').action(
    async (flags: LeaseFlags) => commands().runLeaseList(flags),
  );
  add('time-to-live', 'Print how long a lease has left.')
    .argument('<id>', 'the lease', hexId)
    .option('--keys', 'print its keys, too')
    .action(async (id: string, flags: LeaseFlags & { keys?: boolean }) =>
      commands().runLeaseTimeToLive(id, flags),
    );
}
