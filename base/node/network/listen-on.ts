/** Binds a server to an address. It loads no HTTP, which a socket without guests can do without. */
import type { AddressInfo, Server } from 'node:net';
import { LISTEN_BACKLOG } from '../../socket-options';
import { nodeError } from '../errors';
import { formatAddress, listenError, parseAddress } from './address';
import type { ConnectionLimit } from './connection-limit';
import { freeSocketPath, socketPathOf } from './unix-socket';

/** Listens on `host:port` or `unix://PATH`; resolves with the address really bound. */
export async function listenOn(
  server: Server,
  address: string,
  limit?: ConnectionLimit,
): Promise<string> {
  const path = socketPathOf(address);
  const wanted = path === undefined ? parseAddress(address) : { path };
  if (wanted === undefined) {
    const message = `Invalid listen address ${JSON.stringify(address)}: expected host:port`;
    throw nodeError('NETWORK_ADDRESS_UNUSABLE', message);
  }
  if (path !== undefined) {
    await freeSocketPath(path).catch((error: unknown) =>
      Promise.reject(listenError(address, error)),
    );
  }
  return new Promise((resolve, reject) => {
    server.once('error', (error) => reject(listenError(address, error)));
    server.listen({ ...wanted, backlog: LISTEN_BACKLOG }, () => {
      server.removeAllListeners('error');
      server.on('error', () => undefined);
      limit?.guard(server);
      const { port } = server.address() as AddressInfo;
      resolve('host' in wanted ? formatAddress({ host: wanted.host, port }) : address);
    });
  });
}
