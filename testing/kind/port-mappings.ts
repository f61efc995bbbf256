/** kind's `extraPortMappings`: ports of this machine that lead to node ports and host ports. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { CommandError } from '../../base/failure';
import { containFaults } from '../../base/http/contain-faults';
import { systemCode } from '../../base/node';
import type { Defer } from '../../runtime/service';
import type { PortMapping } from './plan';

/** Resolves with a sentence naming the port. As with Docker, a refused dial closes the client. */
export async function mapPort(
  { host, port, node, nodePort }: PortMapping,
  dial: () => Promise<Duplex>,
  defer: Defer,
): Promise<string> {
  const clients = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
    const drop = (): void => void client.destroy();
    clients.add(client.on('error', drop).on('close', () => clients.delete(client)));
    dial()
      .then((target) => {
        target.allowHalfOpen = true;
        return Promise.all([pipeline(client, target), pipeline(target, client)]);
      })
      .catch(drop);
  });
  containFaults(server);
  try {
    await once(server.listen(port, host), 'listening');
  } catch (error) {
    // Many configurations map 80 and 443, also for suites that use neither.
    if (systemCode(error) === 'EACCES')
      return `warning: hostPort ${port} is not mapped, which needs root`;
    throw new CommandError(`cannot map hostPort ${port}: ${(error as Error).message}`);
  }
  defer(() => {
    server.close();
    for (const client of clients) client.destroy();
  });
  return `${host}:${(server.address() as AddressInfo).port} leads to port ${nodePort} of ${node}.`;
}
