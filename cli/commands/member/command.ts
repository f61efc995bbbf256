/** `keelson member …`: its commands, flags and help. */
import type { Command } from 'commander';
import { outputOption, storeUserOptions } from '../../flags/flags';
import { address, memberName } from '../../flags/parsers';
import type { MemberFlags } from './member';

/** Adds the commands. */
export function registerMember(program: Command): void {
  const member = program
    .command('member')
    .description('List, add, promote and remove members.')
    .addHelpText(
      'after',
      '\nTo replace a permanently failed member:\n' +
        '  keelson member remove replica-2\n' +
        '  keelson member add replica-4\n' +
        '  keelson member promote replica-4 --wait\n' +
        'A running `keelson up` starts and stops the processes automatically. For a cluster\n' +
        'from `keelson init`, pass --address to `add`, and run the bundle that it writes.\n' +
        "A removal withdraws the machine's access to the store.",
    );
  const commands = (): typeof import('./member') =>
    require('./member') as typeof import('./member');
  const add = (usage: string, description: string, format?: 'table'): Command => {
    const [name = '', argument] = usage.split(' ');
    const command = member.command(name).description(description).addOption(outputOption(format));
    if (argument !== undefined) command.argument(argument, 'member name', memberName);
    for (const option of storeUserOptions()) command.addOption(option);
    return command;
  };
  add('list', 'List members with role, status and replication lag.', 'table').action(
    async (flags: MemberFlags) => commands().runMemberList(flags),
  );
  add('add <name>', 'Add a member as a non-voting learner.')
    .option(
      '--address <host:port>',
      'address that peers dial (default: a free local port)',
      address,
    )
    .action(async (name: string, flags: MemberFlags & { address?: string }) =>
      commands().runMemberAdd(name, flags),
    );
  add('promote <name>', 'Promote a caught-up learner to a voter.')
    .option('--wait', 'wait for the learner to catch up')
    .action(async (name: string, flags: MemberFlags & { wait?: boolean }) =>
      commands().runMemberPromote(name, flags),
    );
  add('remove <name>', 'Remove a member permanently; its ID cannot be reused.').action(
    async (name: string, flags: MemberFlags) => commands().runMemberRemove(name, flags),
  );
  add('move <name>', "Update a member's address; moves no data.")
    .requiredOption('--address <host:port>', 'new address', address)
    .action(async (name: string, flags: MemberFlags & { address: string }) =>
      commands().runMemberMove(name, flags),
    );
}
