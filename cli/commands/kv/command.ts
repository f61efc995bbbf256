/** Flags and help of `keelson kv`. */
import { Option, type Command } from 'commander';
import { outputOption, storeOptions } from '../../flags/flags';
import { hexId, sortOrder, sortTarget, wholeNumber } from '../../flags/parsers';
import type { KvFlags } from './kv';

const REVISION_MAX = Number.MAX_SAFE_INTEGER;

const revision = wholeNumber(1, REVISION_MAX);

/** Adds `keelson kv`. */
export function registerKv(program: Command): void {
  const kv = program
    .command('kv')
    .description('Read and write the store below Kubernetes: keys, values, revisions.')
    .addHelpText(
      'after',
      '\nExamples:\n' +
        '  keelson kv put /hello world\n' +
        '  keelson kv get /hello -o json\n' +
        '  keelson kv list --prefix /registry/pods --keys-only\n' +
        '  keelson kv list --sort-by modify --order descend --limit 5     the latest changes\n' +
        '  keelson kv watch --prefix /registry --revision 100     from revision 100 on, included',
    );
  const commands = (): typeof import('./kv') => require('./kv') as typeof import('./kv');
  const add = (usage: string, description: string): Command => {
    const command = kv.command(usage).description(description).addOption(outputOption());
    for (const option of storeOptions()) command.addOption(option);
    return command;
  };
  addReadOptions(add('get [key]', 'Print the value of a key.')).action(
    async (key: string | undefined, flags: KvFlags) => commands().runKvGet(key, flags),
  );
  add('put <key> <value>', 'Write a value, whatever was there.')
    .option('--lease <id>', 'delete the key when this lease ends (see `keelson lease`)', hexId)
    .action(async (key: string, value: string, flags: KvFlags) =>
      commands().runKvPut(key, value, flags),
    );
  add('delete [key]', 'Delete a key, or all keys with a prefix.')
    .addOption(prefixOption())
    .action(async (key: string | undefined, flags: KvFlags) => commands().runKvDelete(key, flags));
  addReadOptions(
    add('list [prefix]', 'Print keys and values in key order; everything without a prefix.'),
  )
    .option(
      '--sort-by <what>',
      'key, version, create, modify (their revisions) or value; equal ones are in key order',
      sortTarget,
    )
    .option('--order <order>', 'ascend or descend; --limit takes the first of it', sortOrder)
    .option('--count-only', 'print how many keys there are, whatever the limit')
    .action(async (key: string | undefined, flags: KvFlags) => commands().runKvList(key, flags));
  add('watch [key]', 'Print each change as it happens, until it is stopped.')
    .addOption(prefixOption())
    .option('--keys-only', 'leave the values out')
    .option('--previous', 'print what was there before, too')
    .option('--no-put', 'leave out what is written')
    .option('--no-delete', 'leave out what is deleted')
    .option('--revision <n>', 'begin with the changes of this revision', revision)
    .option('--limit <n>', 'stop after so many changes', wholeNumber(1, REVISION_MAX))
    .action(async (key: string | undefined, flags: KvFlags) => commands().runKvWatch(key, flags));
  add('compact', 'Forget history now; the store does it by itself a few minutes later.')
    .argument('[revision]', 'the first that is kept (default: the current one)', revision)
    .action(async (first: number | undefined, flags: KvFlags) =>
      commands().runKvCompact(first, flags),
    );
}

function prefixOption(): Option {
  return new Option('--prefix [prefix]', 'all keys that begin with it, or with the key given');
}

function addReadOptions(command: Command): Command {
  return command
    .addOption(prefixOption())
    .option('--keys-only', 'leave the values out')
    .option('--revision <n>', 'the state as of this revision', revision)
    .option('--limit <n>', 'at most so many keys', wholeNumber(1, REVISION_MAX))
    .option('--serializable', 'what one replica has, perhaps old, without asking the leader');
}
