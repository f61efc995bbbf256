/** `keelson history`: its flags and help. */
import type { Command } from 'commander';
import { controlOptions } from '../../flags/control-flags';
import { outputOption } from '../../flags/flags';
import type { HistoryFlags } from './history';

/** Adds the command. */
export function registerHistory(program: Command): void {
  const command = program
    .command('history')
    .description(
      'Show who changed an object, with diffs.\n\n' +
        'Also works for a deleted object. Needs cluster-admin.',
    )
    .usage('[options] [KIND/]NAME')
    .argument(
      '<object...>',
      'KIND/NAME or KIND NAME, such as deploy/web; or NAME, to search all kinds',
    )
    .option(
      '-n, --namespace <name>',
      'namespace of the object (default: default, or any for only a NAME)',
    )
    .option('--reveal', 'show the values of a Secret')
    .addOption(outputOption())
    .action(async (words: string[], flags: HistoryFlags) =>
      (require('./history') as typeof import('./history')).runHistory(words, flags),
    );
  for (const option of controlOptions()) command.addOption(option);
}
