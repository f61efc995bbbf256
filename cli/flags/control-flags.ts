/** Flags of the commands that call the `/keelson/v1/` routes. */
import { Option, type Command } from 'commander';
import { DATA_DIR_VARIABLE } from '../../setup/settings/cluster-settings';
import { dataDirOption, outputOption } from './flags';

/** Adds a subcommand that has `--output` and the flags of `TargetOptions`. */
export function addControlCommand(group: Command, name: string, description: string): Command {
  const command = group.command(name).description(description).addOption(outputOption());
  for (const option of controlOptions()) command.addOption(option);
  return command;
}

/** The flags of `TargetOptions`. */
export function controlOptions(): readonly Option[] {
  const dataDir = dataDirOption();
  return [
    // Not `env()`, whose value would conflict with --kubeconfig.
    dataDir.default(process.env[DATA_DIR_VARIABLE] || dataDir.defaultValue),
    new Option('--kubeconfig <file>', 'kubeconfig of the server, instead of --data-dir').conflicts(
      'dataDir',
    ),
    new Option('--context <name>', 'kubeconfig context (default: the current one), or kind-NAME'),
  ];
}
