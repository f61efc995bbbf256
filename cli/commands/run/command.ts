/** Flags and help of `keelson run`. */
import { Option, type Command } from 'commander';
import { LOG_SETTINGS, SERVING_SETTINGS } from '../../../setup/settings/cluster-settings';
import { apiOptionGroups, imageOptions } from '../../flags/api-flags';
import { findingOptions } from '../../flags/finding-flags';
import { manifestsOption } from '../../flags/flags';
import { port } from '../../flags/parsers';
import { withPullVariable } from '../../flags/pull-variable';
import { flagsOf } from '../../flags/setting-flags';
import { addOptionGroups } from '../../output/help';
import { rejectHelpAfterCommand, requireOptionsFirst } from './options-first';
import type { RunFlags } from './run';

const USAGE = '[options] -- COMMAND [ARGUMENT...]';

/** Adds `keelson run`. */
export function registerRun(program: Command): void {
  const command = program
    .command('run')
    .description(
      'Run a command against a new in-memory server.\n\n' +
        'Sets KUBECONFIG, runs the command, prints likely bugs that it saw, stops everything ' +
        "and exits with the command's exit code.",
    )
    .usage(USAGE)
    .argument('<command...>', 'a program and its arguments, such as pytest -q')
    .addOption(manifestsOption())
    .addOption(new Option('--memory').hideHelp())
    .option('--data-dir <dir>', 'directory for the kubeconfig and lock (default: a temporary one)')
    .option('--port <port>', 'port of the API server; 0 picks a free one', port, 0)
    .showHelpAfterError(`(usage: keelson run ${USAGE})`)
    .action(async (words: string[], flags: RunFlags) => {
      requireOptionsFirst(command, words);
      await (require('./run') as typeof import('./run')).runRun(words, withPullVariable(flags));
    });
  rejectHelpAfterCommand(command);
  for (const option of flagsOf(SERVING_SETTINGS)) command.addOption(option);
  addOptionGroups(command, {
    Findings: findingOptions(),
    Images: imageOptions(),
    ...apiOptionGroups(),
    Logging: flagsOf({ ...LOG_SETTINGS, logLevel: { ...LOG_SETTINGS.logLevel, default: 'warn' } }),
  });
}
