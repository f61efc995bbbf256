/** `keelson member …`: its commands, flags and help. */
import type { Command } from 'commander';
import { outputOption, storeOptions } from '../../flags/flags';
import { address, memberName } from '../../flags/parsers';
import type { MemberFlags } from './member';

/** Adds the commands. */
export function registerMember(program: Command): void {
  const member = program
    .command('member')
    .description('Show, add, promote and remove the members of the store.')
    .addHelpText(
      'after',
      '\nTo replace a member that is lost for good:\n' +
        '  keelson member remove replica-2\n' +
        '  keelson member add replica-4\n' +
        '  keelson member promote replica-4 --wait\n' +
        'A running `keelson up` starts and stops the processes by itself.',
    );
  const commands = (): typeof import('./member') =>
    require('./member') as typeof import('./member');
  const add = (usage: string, description: string, format?: 'table'): Command => {
    const [name = '', argument] = usage.split(' ');
    const command = member.command(name).description(description).addOption(outputOption(format));
    if (argument !== undefined) command.argument(argument, 'name of the member', memberName);
    for (const option of storeOptions()) command.addOption(option);
    return command;
  };
  add('list', 'Show the members: role, who leads, how many entries each lacks.', 'table').action(
    async (flags: MemberFlags) => commands().runMemberList(flags),
  );
  add('add <name>', 'Add a member. It has no vote until it is promoted.')
    .option('--address <host:port>', 'where it listens (default: a free port here)', address)
    .action(async (name: string, flags: MemberFlags & { address?: string }) =>
      commands().runMemberAdd(name, flags),
    );
  add('promote <name>', 'Give a member its vote, once it is caught up.')
    .option('--wait', 'wait until it is caught up')
    .action(async (name: string, flags: MemberFlags & { wait?: boolean }) =>
      commands().runMemberPromote(name, flags),
    );
  add('remove <name>', 'Remove a member for good: its id is never used again.').action(
    async (name: string, flags: MemberFlags) => commands().runMemberRemove(name, flags),
  );
  add('move <name>', 'Say that a member is found at another address; nothing else.')
    .requiredOption('--address <host:port>', 'where it listens', address)
    .action(async (name: string, flags: MemberFlags & { address: string }) =>
      commands().runMemberMove(name, flags),
    );
}
