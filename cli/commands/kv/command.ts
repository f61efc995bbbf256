/** Flags and help of `keelson kv`. */
import { Option, type Command } from 'commander';
import { outputOption, storeUserOptions } from '../../flags/flags';
import { hexId, sortOrder, sortTarget, wholeNumber } from '../../flags/parsers';
import type { KvFlags } from './kv';

const REVISION_MAX = Number.MAX_SAFE_INTEGER;

const revision = wholeNumber(1, REVISION_MAX);

/** Adds `keelson kv`. */
export function registerKv(program: Command): void {
  const kv = program
    .command('kv')
    .description('Read, write and watch raw keys in the store.')
    .addHelpText(
      'after',
      '\nExamples:\n' +
        '  keelson kv put /hello world\n' +
        '  keelson kv get /hello -o json\n' +
        '  keelson kv list --prefix /registry/pods --keys-only\n' +
        '  keelson kv list --sort-by modify --order descend --limit 5\n' +
        '  keelson kv watch --prefix /registry --revision 100',
    );
  const commands = (): typeof import('./kv') => require('./kv') as typeof import('./kv');
  const add = (usage: string, description: string): Command => {
    const command = kv.command(usage).description(description).addOption(outputOption());
    for (const option of storeUserOptions()) command.addOption(option);
    return command;
  };
  addReadOptions(add('get [key]', 'Print the value of a key.')).action(
    async (key: string | undefined, flags: KvFlags) => commands().runKvGet(key, flags),
  );
  add('put <key> <value>', 'Create or overwrite a key.')
    .option('--lease <id>', 'attach the key to this lease (see `keelson lease`)', hexId)
    .action(async (key: string, value: string, flags: KvFlags) =>
      commands().runKvPut(key, value, flags),
    );
  add('delete [key]', 'Delete a key, or all keys with a prefix.')
    .alias('del')
    .addOption(prefixOption())
    .action(async (key: string | undefined, flags: KvFlags) => commands().runKvDelete(key, flags));
  addReadOptions(add('list [prefix]', 'List keys and values, optionally by prefix.'))
    .option(
      '--sort-by <what>',
      'key, version, create (revision), modify (revision) or value; ties are sorted by key',
      sortTarget,
    )
    .option('--order <order>', 'ascend or descend; applied before --limit', sortOrder)
    .option('--count-only', 'print only the number of keys, ignoring --limit')
    .action(async (key: string | undefined, flags: KvFlags) => commands().runKvList(key, flags));
  add('watch [key]', 'Stream changes until interrupted.')
    .addOption(prefixOption())
    .option('--keys-only', 'omit values')
    .option('--previous', 'also print the previous value')
    .option('--no-put', 'omit put events')
    .option('--no-delete', 'omit delete events')
    .option('--revision <n>', 'start at this revision, inclusive', revision)
    .option('--limit <n>', 'exit after this many events', wholeNumber(1, REVISION_MAX))
    .action(async (key: string | undefined, flags: KvFlags) => commands().runKvWatch(key, flags));
  add('compact', 'Compact history now, ahead of automatic compaction.')
    .argument('[revision]', 'oldest revision to keep (default: the current revision)', revision)
    .action(async (first: number | undefined, flags: KvFlags) =>
      commands().runKvCompact(first, flags),
    );
}

function prefixOption(): Option {
  return new Option('--prefix [prefix]', 'match by prefix: this value, or the key argument');
}

function addReadOptions(command: Command): Command {
  return command
    .addOption(prefixOption())
    .option('--keys-only', 'omit values')
    .option('--revision <n>', 'read at this revision', revision)
    .option('--limit <n>', 'maximum number of keys', wholeNumber(1, REVISION_MAX))
    .option('--serializable', 'read from one replica without quorum; may be stale');
}
