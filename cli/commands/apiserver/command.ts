/** Flags and help of `keelson apiserver`. */
import type { Command } from 'commander';
import type { StartApiServerOptions } from '../../../runtime/apiserver/start-apiserver';
import type { LogOptions } from '../../../runtime/options';
import { apiFileOptions } from '../../flags/api-flags';
import { storageOptions } from '../../flags/etcd-flags';
import { accessOptions, DEFAULT_API_PORT, logOptions, storeOptions } from '../../flags/flags';
import { address, fileList, issuerUrl, memberName } from '../../flags/parsers';

/** What Kubernetes' own installer calls a cluster. */
const DEFAULT_ISSUER = 'https://kubernetes.default.svc.cluster.local';

/** Adds `keelson apiserver`. */
export function registerApiServer(program: Command): void {
  const command = program
    .command('apiserver')
    .description(
      'Run one API server by hand. `keelson up` does this for you.\n\n' +
        'Finds store and certificates in --data-dir, or takes them from the flags. Any number ' +
        'may run over one store.',
    )
    .option('--name <name>', 'its name in logs', memberName, 'apiserver')
    .option('--listen <host:port>', 'where to listen', address, `127.0.0.1:${DEFAULT_API_PORT}`)
    .option('--tls-cert <file>', 'serving certificate (PEM)')
    .option('--tls-key <file>', 'key of --tls-cert (PEM)')
    .option('--client-ca <file>', "authority of Kubernetes users' certificates (PEM)")
    .option('--token-file <file>', 'static bearer tokens: lines of token,user,uid[,"group,..."]')
    .option(
      '--service-account-issuer <url>',
      'names this cluster in service-account tokens',
      issuerUrl,
      DEFAULT_ISSUER,
    )
    .option('--service-account-signing-key-file <file>', 'private key of these tokens (PEM)')
    .option(
      '--service-account-key-file <file>',
      'further keys that tokens may be signed with (PEM); may be repeated',
      fileList,
    )
    .option('--no-cache', 'read from the store only, without a watch cache')
    .action(async (flags: StartApiServerOptions & LogOptions) => {
      const { runApiServer } = require('./apiserver') as typeof import('./apiserver');
      await runApiServer(flags);
    });
  const shared = [
    ...accessOptions(),
    ...apiFileOptions(),
    ...storeOptions(),
    ...storageOptions(),
    ...logOptions(),
  ];
  for (const option of shared) {
    command.addOption(option);
  }
}
