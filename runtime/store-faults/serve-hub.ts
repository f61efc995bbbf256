/** Runs the hub of a cluster's store faults, for its replicas and for those who add faults. */
import { once } from 'node:events';
import { chmod } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { systemRandom } from '../../base/node';
import type { HeldDirectory } from '../../base/node/disk/held-directory';
import { freeSocketPath } from '../../base/node/network/unix-socket';
import { serveCall } from '../../base/node/thread/calls';
import type { Call, Outcome } from '../../base/node/thread/messages';
import type { Clock } from '../../base/ports/clock';
import { openStoreAccess } from '../../setup/connect/store-access';
import { finalError } from '../../store/errors';
import { offerFindings } from '../../store/faults/hub/findings';
import { FaultHub } from '../../store/faults/hub/hub';
import type { HubMessage, MemberMessage, MemberPort } from '../../store/faults/messages';
import { createKvClient, type KvClient } from '../../store/wire';
import { messagesOn, socketPathIn } from './socket';

/** What the hub needs of its supervisor. */
export interface HubSite {
  /** The locked data directory. It must stay open until the hub is closed. */
  readonly held: HeldDirectory;
  readonly clock: Clock;
  readonly log: (line: string) => void;
}

/** Starts the hub. It connects to the store when it first needs to. */
export async function serveHub({ held, clock, log }: HubSite): Promise<{ close(): Promise<void> }> {
  let client: KvClient | undefined;
  const store = (): KvClient => {
    if (!server.listening) throw finalError('STORE_STOPPED', 'The cluster is stopping');
    if (client !== undefined) return client;
    const { network, endpoints } = openStoreAccess({ dataDir: held.path, program: 'faults' });
    const { random } = systemRandom();
    return (client = createKvClient({ network, endpoints, clock, random, followsMembers: true }));
  };
  const warn = (message: string, fields?: object): void =>
    log(`warning: ${message}: ${JSON.stringify(fields)}`);
  const hub = new FaultHub({ store, clock, logger: { warn } });
  offerFindings(hub, clock);
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    serve(hub, socket);
  });
  const path = socketPathIn(held);
  await freeSocketPath(path);
  await once(server.listen(path), 'listening');
  // The directory is private, unless its user has made it. A caller may compact the store.
  await chmod(path, 0o600);
  return {
    close: async () => {
      const closed = once(server.close(), 'close');
      hub.close();
      client?.close();
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
}

/** A connection is a replica's, or carries calls. */
function serve(hub: FaultHub, socket: Socket): void {
  let member: MemberPort | undefined;
  const send = (message: HubMessage | Outcome): void => pipe.send(message);
  const pipe = messagesOn<HubMessage | Outcome, MemberMessage | Call>(socket, (message) => {
    if ('callId' in message) void serveCall(hub, message, send);
    else (member ??= hub.join(send)).receive(message);
  });
  // `close` follows.
  socket.on('error', () => undefined);
  socket.on('close', () => member?.close());
}
