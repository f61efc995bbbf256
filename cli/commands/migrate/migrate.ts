/** `keelson migrate`: opens both stores, copies, and tells how far it is. */
import { CommandError } from '../../../base/failure';
import { RealClock, systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { readUpFile } from '../../../setup/connect/up-file';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { openEtcd } from '../../../setup/connect/etcd-client';
import { checkedServers, type EtcdServers } from '../../../setup/settings/etcd-servers';
import { openStoreAccess } from '../../../setup/connect/store-access';
import type { TxnKv } from '../../../store';
import { migrate } from '../../../store/migrate/migration';
import { createKvClient } from '../../../store/wire';
import { etcdUrls } from '../../flags/parsers';
import { ProgressLine } from '../../output/progress-line';
import { print } from '../../output/print';

export interface MigrateFlags extends Omit<EtcdServers, 'etcdServers'> {
  readonly from: string;
  readonly to: string;
  readonly beginAnew?: boolean;
}

type OpenStore = TxnKv & { close(): void };

/** Copies, and prints one line in the end. */
export async function runMigrate({ from, to, ...flags }: MigrateFlags): Promise<void> {
  const source = openStore(from, '--from', flags);
  const target = openStore(to, '--to', flags);
  const progress = new ProgressLine();
  try {
    const { keys, sourceRevision, targetRevision } = await migrate({
      source,
      target,
      discardsPartial: flags.beginAnew === true,
      onStep: (step) => progress.show(step),
    });
    progress.clear();
    print(
      `Copied and verified ${keys} keys (source revision ${sourceRevision}, target revision ` +
        `${targetRevision}). Start API servers on the target only.`,
    );
  } finally {
    progress.clear();
    source.close();
    target.close();
  }
}

function openStore(
  store: string,
  flag: string,
  files: Omit<EtcdServers, 'etcdServers'>,
): OpenStore {
  const clock = new RealClock();
  const { random } = systemRandom();
  if (store.startsWith('keelson:')) {
    const dataDir = store.slice('keelson:'.length);
    checkRunsAlone(dataDir);
    const { network, endpoints } = openStoreAccess({ dataDir });
    return createKvClient({ network, clock, random, endpoints });
  }
  try {
    const servers = checkedServers({ ...files, etcdServers: etcdUrls(store) });
    return openEtcd(servers, { clock, random, logger: nullLogger });
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(
      `Invalid ${flag} "${store}": expected keelson:DIR or http://host:port,...`,
    );
  }
}

/** The replicas must be running, without other writers. */
function checkRunsAlone(dataDir: string): void {
  const paths = dataPaths(dataDir);
  const processes = readUpFile(paths.up)?.processes;
  const server = processes?.find(({ role }) => role === 'apiserver');
  if (processes !== undefined && server === undefined) return;
  throw new CommandError(
    `The cluster in ${paths.root} ` +
      `${server === undefined ? 'is not running' : `is running ${server.name}`}. To migrate, ` +
      'start it with `keelson up --apiservers 0`.',
  );
}
