/** Flags and help of `keelson kubeconfig`. */
import { Option, type Command } from 'commander';
import { dataDirOption } from '../../flags/flags';
import { commaList, longIntervalMs } from '../../flags/parsers';
import type { KubeconfigFlags } from './kubeconfig';

/** Adds `keelson kubeconfig`. */
export function registerKubeconfig(program: Command): void {
  program
    .command('kubeconfig <user> <file>')
    .description(
      'Write a kubeconfig for a user.\n\n' +
        'It has a client certificate with the name and the groups, and no rights until you bind ' +
        'a role. FILE must not exist, and only you can read it; - prints to stdout. To end access ' +
        'before the certificate expires, delete the bindings.',
    )
    .option('--group <names>', 'comma-separated groups of the user; repeatable', commaList)
    .addOption(
      new Option('--expires <time>', 'how long it is valid, such as 8h, up to 365d')
        .argParser(longIntervalMs)
        .default(longIntervalMs('30d'), '30d'),
    )
    .option('--server <url>', "URL of the API (default: as in the administrator's kubeconfig)")
    .addOption(dataDirOption())
    .action(async (user: string, file: string, flags: KubeconfigFlags) => {
      const { runKubeconfig } = require('./kubeconfig') as typeof import('./kubeconfig');
      await runKubeconfig(user, file, flags);
    });
}
