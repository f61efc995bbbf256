/** Flags and help of `keelson certs`. */
import type { Command } from 'commander';
import { dataDirOption, outputOption } from '../../flags/flags';
import type { CertsFlags } from './certs';

/** Adds `keelson certs`. */
export function registerCerts(program: Command): void {
  const certs = program.command('certs').description('List and renew certificates.');
  const commands = (): typeof import('./certs') => require('./certs') as typeof import('./certs');
  certs
    .command('list')
    .description('Show when each certificate of a data directory expires.')
    .addOption(dataDirOption())
    .addOption(outputOption('table'))
    .action((flags: CertsFlags) => commands().runCertsList(flags));
  certs
    .command('renew')
    .description(
      'Reissue all certificates for a year, under the same CAs.\n\n' +
        'Running processes reload their files within seconds. Old certificates stay valid.',
    )
    .addOption(dataDirOption())
    .action(async (flags: CertsFlags) => commands().runCertsRenew(flags));
}
