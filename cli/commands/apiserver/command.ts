/** Flags and help of `keelson apiserver`. */
import type { Command } from 'commander';
import type { StartApiServerOptions } from '../../../runtime/apiserver/start-apiserver';
import type { LogOptions } from '../../../runtime/options';
import { apiOptionGroups } from '../../flags/api-flags';
import { storageOptions } from '../../flags/etcd-flags';
import { DEFAULT_API_PORT, logOptions, storeOptions } from '../../flags/flags';
import { frontProxyOptions } from '../../flags/front-proxy-flags';
import { address, fileList, issuerUrl, memberName, wholeNumber } from '../../flags/parsers';
import { addOptionGroups } from '../../output/help';

/** What Kubernetes' own installer calls a cluster. */
const DEFAULT_ISSUER = 'https://kubernetes.default.svc.cluster.local';

/** Adds `keelson apiserver`. */
export function registerApiServer(program: Command): void {
  const command = program
    .command('apiserver')
    .description(
      'Run a single API server.\n\n' +
        "`keelson up` normally does this. The store's endpoints and certificates come from " +
        '--data-dir or from flags. Any number of API servers can share one store.',
    )
    .option('--name <name>', 'server name in logs', memberName, 'apiserver')
    .option('--listen <host:port>', 'listen address', address, `127.0.0.1:${DEFAULT_API_PORT}`)
    .option(
      '--advertise <host:port>',
      'address to publish for the kubernetes Service (default: from --listen)',
      address,
    )
    .option('--tls-cert <file>', 'serving certificate (PEM)')
    .option('--tls-key <file>', 'private key for --tls-cert (PEM)')
    .option('--root-ca-file <file>', 'CA of --tls-cert, to publish as kube-root-ca.crt (PEM)')
    .option('--client-ca <file>', 'CA that verifies client certificates (PEM)')
    .option(
      '--service-account-issuer <url>',
      'issuer (iss claim) of service account tokens',
      issuerUrl,
      DEFAULT_ISSUER,
    )
    .option(
      '--service-account-signing-key-file <file>',
      'private key that signs service account tokens (PEM)',
    )
    .option(
      '--service-account-key-file <file>',
      'additional key that verifies service account tokens (PEM); repeatable',
      fileList,
    )
    .option(
      '--apiserver-count <n>',
      'API servers that share the store; above 1, a new webhook or policy applies on all at once',
      wholeNumber(1, 1000),
      1,
    )
    .option('--no-cache', 'disable the watch cache')
    .action(async (flags: StartApiServerOptions & LogOptions) => {
      const { runApiServer } = require('./apiserver') as typeof import('./apiserver');
      await runApiServer(flags);
    });
  addOptionGroups(command, {
    Store: storeOptions(),
    'External etcd': storageOptions(),
    ...apiOptionGroups(),
    Aggregation: frontProxyOptions(),
    Logging: logOptions(),
  });
}
