/** The `etcd` stand-in. */
import { CommandError } from '../../../base/failure';
import { packageVersion } from '../../../base/node/package-info';
import { startEtcdStandIn } from '../../../testing/envtest/start-etcd';
import { tuneReplicaProcess } from '../../../runtime/process-tuning';
import { runService } from '../../run-service';
import type { EnvtestFlags } from './envtest';
import { ETCD_FLAGS } from './flags/etcd-flags';
import { readFlags } from './stand-in';

/** Runs until it is stopped. `args` are flags of etcd. */
export async function runEtcd(args: readonly string[], own: EnvtestFlags): Promise<void> {
  const flags = readFlags(ETCD_FLAGS, args, () => `etcd Version: keelson-${packageVersion()}`);
  if (flags === undefined) return;
  const options = {
    listen: listenAddress(flags.all('listen-client-urls')),
    dataDir: flags.text('data-dir') ?? `${flags.text('name') ?? 'default'}.etcd`,
    isPersistent: own.persistent === true,
  };
  tuneReplicaProcess();
  await runService('etcd', { logLevel: 'info', logFormat: 'human' }, (context) =>
    startEtcdStandIn(options, context),
  );
}

function listenAddress(urls: readonly string[]): string {
  const [url = 'http://localhost:2379'] = urls;
  const address = /^http:\/\/([^/]+:\d+)\/?$/.exec(url)?.[1];
  if (address === undefined || urls.length > 1) {
    throw new CommandError(
      `--listen-client-urls must be a single http://host:port, got ${urls.join(',')}.`,
    );
  }
  // Go prefers IPv4 for this name, whereas Node.js may choose ::1.
  return address.replace(/^localhost:/, '127.0.0.1:');
}
