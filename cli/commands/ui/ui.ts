/** `keelson ui`: prints the link, and serves the page until it is stopped. */
import { existsSync, statSync } from 'node:fs';
import { hasCode } from '../../../base/error';
import { describeFailure } from '../../../base/failure';
import { InvalidTokenLog } from '../../../base/invalid-token-log';
import { RealClock, systemRandom } from '../../../base/node';
import { ControlClient } from '../../../admin/api/client';
import { findControlTarget, peersOf, type TargetOptions } from '../../../admin/api/target';
import { openStoreAccess } from '../../../setup/connect/store-access';
import { storeRoutes } from '../../../ui/server/store/routes';
import { withStoreAlone } from '../../../ui/server/store/store-alone';
import { startUiServer, type UiSources } from '../../../ui/server/ui-server';
import type { UiTargets } from '../../../ui/server/upstream';
import { readUpFile } from '../../../setup/connect/up-file';
import { dataPaths, holdsOneMember, readClusterFile } from '../../../setup/data-dir/data-directory';
import { etcdPaths } from '../../../setup/data-dir/etcd/identity';
import type { StoreOptions } from '../../../setup/settings/options';
import { print, printError, printErrorLines } from '../../output/print';
import { removeCopyOnSignal } from '../exit-on-signal';

export interface UiFlags extends TargetOptions, StoreOptions {
  readonly port?: number;
  readonly json?: boolean;
}

/** Resolves after SIGINT, SIGTERM or SIGHUP. */
export async function runUi(flags: UiFlags, preferredPort: number): Promise<void> {
  const edges = { clock: new RealClock(), random: systemRandom().random };
  const show = (sources: UiSources): Promise<void> => serve(sources, flags, preferredPort);
  removeCopyOnSignal(flags);
  const store = storeKindOf(flags);
  if (store === 'alone') return withStoreAlone(flags, edges, show);
  const target = findControlTarget(flags);
  try {
    // A stopped server or a missing permission is easier to understand here than in the page.
    await new ControlClient(target).call('GET', '', { idleTimeoutMs: 10_000 });
  } catch (error) {
    if (store === 'none') throw error;
    printErrorLines(`${describeFailure(error)}\nTrying the store alone.`);
    return withStoreAlone(flags, edges, show);
  }
  return show({
    url: target.url,
    // A later `kubectl config use-context` must not move the page to another cluster.
    api: () => findTargets({ ...flags, context: target.context }),
    apiChangedMs: () => statSync(target.file, { throwIfNoEntry: false })?.mtimeMs,
    store: store === 'none' ? undefined : storeRoutes(() => openStoreAccess(flags), edges),
  });
}

function storeKindOf(flags: UiFlags): 'none' | 'alone' | 'withApi' {
  if (flags.kubeconfig !== undefined || flags.context !== undefined) return 'none';
  // The kubeconfig's administrator would see more than --user may.
  if (flags.endpoints !== undefined || flags.user !== undefined) return 'alone';
  const paths = dataPaths(flags.dataDir);
  const cluster = readClusterFile(paths);
  if (cluster?.storage === 'etcd') return 'none';
  if (cluster !== undefined)
    return existsSync(readUpFile(paths.up)?.kubeconfig ?? paths.kubeconfig) ? 'withApi' : 'alone';
  const directories = [flags.dataDir, etcdPaths(flags).directory];
  return directories.some((each) => holdsOneMember(dataPaths(each))) ? 'alone' : 'none';
}

async function serve(given: UiSources, flags: UiFlags, preferredPort: number): Promise<void> {
  const invalidTokens = new InvalidTokenLog(new RealClock(), {
    warn: (_message, { client } = {}) => printError(`Rejected an invalid token from ${client}.`),
  });
  const sources = { ...given, onInvalidToken: (client: string) => invalidTokens.note(client) };
  const server = await startUiServer(sources, flags.port ?? preferredPort).catch(
    (error: unknown) => {
      if (flags.port !== undefined || !hasCode(error, 'NETWORK_ADDRESS_IN_USE')) throw error;
      return startUiServer(sources);
    },
  );
  const stopped = new Promise((resolve) => {
    // From here on a signal is the normal end, so these replace the listeners that exit at once.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
      process.removeAllListeners(signal).once(signal, resolve);
  });
  print(flags.json === true ? JSON.stringify({ link: server.link }) : server.link);
  printError(`Open this link to inspect ${sources.url}. Press Ctrl-C to stop.`);
  await stopped;
  await server.close();
}

/** The API servers that the page reads, from the kubeconfig. */
export function findTargets(options: TargetOptions): UiTargets {
  const shared = findControlTarget(options);
  const servers = shared.serverContexts.map(
    (context) => [context, findControlTarget({ ...options, context })] as const,
  );
  return { shared, servers: new Map(servers), peers: peersOf(shared) };
}
