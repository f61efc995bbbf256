/** Flags and help of `keelson certs`. */
import type { Command } from 'commander';
import type { RotateOptions } from '../../../admin/rotation';
import { dataDirOption, outputOption } from '../../flags/flags';
import type { CertsFlags } from './certs';
import type { NameFlags } from './names';

/** Adds `keelson certs`. */
export function registerCerts(program: Command): void {
  const certs = program
    .command('certs')
    .description('List, renew and rotate certificates, or change names.');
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
  certs
    .command('check')
    .description(
      'Check that every process uses its current certificates and keys.\n\n' +
        'Waits up to 10 s for them to reload, and exits with 1 if one has not.',
    )
    .addOption(dataDirOption())
    .addOption(outputOption('table'))
    .action(async (flags: CertsFlags) => rotation().runCertsCheck(flags));
  registerNames(certs);
  registerRotate(certs);
}

function registerNames(certs: Command): void {
  const names = (): typeof import('./names') => require('./names') as typeof import('./names');
  certs
    .command('add-name <host[:port]>')
    .description(
      'Give a cluster on several machines a DNS name or a load balancer.\n\n' +
        "The API servers' certificates get the host, and so do the replicas' unless it is a name " +
        "without a dot. Kubeconfigs use the address from now on. The port is the API's by " +
        "default. Earlier names stay valid. Copy each bundle's pki directory afterwards; no " +
        'restart is needed.',
    )
    .option('--certificates-only', 'do not use this address in kubeconfigs')
    .addOption(dataDirOption())
    .action(async (name: string, flags: NameFlags) => names().runAddName(name, flags));
  certs
    .command('remove-name <host>')
    .description(
      'Remove a DNS name or a load balancer from a cluster of machines.\n\n' +
        "Once you have copied each bundle's pki directory, clients that dial it reject the servers.",
    )
    .addOption(dataDirOption())
    .action(async (name: string, flags: NameFlags) => names().runRemoveName(name, flags));
}

const rotation = (): typeof import('./rotate') => require('./rotate') as typeof import('./rotate');

function registerRotate(certs: Command): void {
  const rotate = certs
    .command('rotate')
    .description(
      'Replace the CAs and the service account key, without downtime.\n\n' +
        'Run the three steps in order; each can be repeated. On several machines, copy each ' +
        "bundle's pki directory after every step. Afterwards all older certificates and tokens " +
        'are rejected, including those of removed machines.',
    );
  const steps = [
    ['trust', 'Step 1: create new CAs and keys, and trust them beside the old ones.'],
    ['reissue', 'Step 2: reissue all certificates under the new CAs.'],
    ['drop', 'Step 3: stop trusting the old CAs and keys, also on open connections.'],
  ] as const;
  for (const [step, description] of steps) {
    const command = rotate
      .command(step)
      .description(description)
      .addOption(dataDirOption())
      .action(async (flags: RotateOptions) => rotation().runCertsRotate(step, flags));
    if (step === 'trust') continue;
    command.option('--force', 'do not check that the previous step has reached every process');
  }
}
