/** Checks each path on a command line, so that `~/backups` or a URL names no new folder. */
import type { Command } from 'commander';
import { pathProblem } from '../../base/arguments/paths';
import { CommandError } from '../../base/failure';

/** The placeholders that the help has for a path. */
const PATH = /<(file|dirs?|path|snapshot|scenario)(\.\.\.)?>$/;

/** Throws a `CommandError` that names the flag or the argument. */
export function checkPathArguments(command: Command): void {
  for (const option of command.options) {
    if (PATH.test(option.flags)) check(option.long, command.getOptionValue(option.attributeName()));
  }
  for (const [index, argument] of command.registeredArguments.entries()) {
    const name = `<${argument.name()}>`;
    if (PATH.test(name)) check(name, command.processedArgs[index]);
  }
}

function check(name: string | undefined, value: unknown): void {
  for (const path of [value].flat()) {
    const problem = typeof path === 'string' ? pathProblem(path) : undefined;
    if (problem !== undefined)
      throw new CommandError(`Invalid ${name} "${String(path)}". ${problem}`);
  }
}
