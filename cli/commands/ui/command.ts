/** `keelson ui`: its flags and help. */
import type { Command } from 'commander';
import { controlOptions } from '../../flags/control-flags';
import { storeUserOptions } from '../../flags/flags';
import { port } from '../../flags/parsers';
import type { UiFlags } from './ui';

/** A fixed port keeps bookmarks valid from one run to the next. */
const PREFERRED_PORT = 6480;

/** Adds the command. */
export function registerUi(program: Command): void {
  const command = program
    .command('ui')
    .description(
      'Inspect a cluster or a store in a browser.\n\n' +
        'Prints a link with a secret token, and runs until interrupted. ' +
        'The views of Kubernetes need cluster-admin.',
    )
    .option('--port <port>', `on 127.0.0.1 (default: ${PREFERRED_PORT}, or a free one)`, port)
    .option('--json', 'print the link as one line of JSON')
    .action(async (flags: UiFlags) =>
      (require('./ui') as typeof import('./ui')).runUi(flags, PREFERRED_PORT),
    );
  for (const option of controlOptions()) command.addOption(option);
  for (const option of storeUserOptions()) {
    // KEELSON_PASSWORD may be set for other commands, so it must not conflict.
    if (option.envVar === undefined) option.conflicts(['kubeconfig', 'context']);
    if (option.long !== '--data-dir') command.addOption(option);
  }
}
