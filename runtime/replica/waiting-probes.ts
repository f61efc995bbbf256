/**
 * What a server adds to a first start: it looks for backups, and answers liveness probes while it
 * waits for other machines. Founders that their probes restart in turn might never all run at once.
 */
import { ConnectionLimit, servePage, type WebHandler } from '../../base/node';
import type { FirstStartPorts } from '../../store/replica';
import type { AskPeers } from '../member/start-store-member';
import type { ServiceContext } from '../service';
import type { MemberNetwork } from './member-network';
import { MetricsPorts } from './metrics-ports';
import { startingPage } from './slow-start';

/** For the ports of clients. It takes no gRPC connection, so that clients try another member. */
export const WAITING_WEB: WebHandler = {
  onRequest: (request, response) => {
    response.setHeader('connection', 'close');
    servePage((path, query) => Promise.resolve(startingPage(path, query)), request, response);
  },
};

/** A server without data. Its `ports` serve {@link WAITING_WEB}. */
export interface WaitingServer {
  readonly ports: MemberNetwork;
  /** Without it, clients too learn what the member waits for. */
  readonly originOf?: MemberNetwork['originOf'];
  readonly metricsListen?: string | undefined;
  /** Where the member's scheduled backups go. No empty cluster is founded beside them. */
  readonly backupDir: string | undefined;
  readonly options: Parameters<AskPeers>[0];
  readonly store: Parameters<AskPeers>[2];
}

/** Keeps the ports for metrics open while it asks. Throws if they cannot be opened. */
export async function askAsServer(
  ask: AskPeers,
  server: WaitingServer,
  context: ServiceContext,
): Promise<void> {
  const { ports, metricsListen: plain, originOf, options, store } = server;
  const edges = { network: ports.network, ...(originOf && { originOf }) };
  const connections = new ConnectionLimit({ ...context, isOnlyMember: true });
  const metrics = new MetricsPorts({ plain, ports, connections, logger: context.logger });
  try {
    await metrics.listen();
    await ask(options, { ...edges, findBackup: backupFinder(server) }, store);
  } finally {
    await metrics.close();
  }
}

function backupFinder({ backupDir, options }: WaitingServer): FirstStartPorts['findBackup'] {
  const { intent } = options;
  if (backupDir === undefined || (intent !== 'heal' && intent !== 'found')) return undefined;
  const { earlierBackupFinder } =
    require('../../backup/read/earlier-backups') as typeof import('../../backup/read/earlier-backups');
  return earlierBackupFinder(backupDir, options);
}
