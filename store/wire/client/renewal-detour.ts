/**
 * Repeats a lease renewal on a second connection to the same replica. On a slow link, the first one
 * can hold more than a lease's TTL of data, partly in buffers that neither end can see or pass.
 * Renewing twice is harmless. Only a success is taken from here, so a failure changes nothing.
 */
import type { Network } from '../../../base/ports/network';
import type { ClientBody, ServerMessage } from '../messages';
import { ClientConnection } from './client-connection';

/** Takes a response as if it had come on `busy`. */
type Deliver = (busy: ClientConnection, message: ServerMessage) => void;

interface Detour {
  readonly busy: ClientConnection;
  readonly connection: ClientConnection;
  /** The renewals that wait for the connection, by id. */
  readonly unsent: Map<number, ClientBody>;
}

/** The second connection of one client, which is dialled only once it is needed. */
export class RenewalDetour {
  readonly #network: Network;
  readonly #deliver: Deliver;
  #detour: Detour | undefined;

  constructor(network: Network, deliver: Deliver) {
    this.#network = network;
    this.#deliver = deliver;
  }

  /** Sends a renewal that is pending on `busy`, under the same id. */
  send(busy: ClientConnection, id: number, body: ClientBody): void {
    if (this.#detour?.busy !== busy) this.close();
    const { connection, unsent } = (this.#detour ??= this.#dial(busy));
    if (connection.isReady) connection.write(id, body);
    else unsent.set(id, body);
  }

  /** A later `send` dials again. */
  close(): void {
    this.#detour?.connection.close('no longer needed');
  }

  #dial(busy: ClientConnection): Detour {
    const unsent = new Map<number, ClientBody>();
    const connection = new ClientConnection(this.#network, busy.address, {
      expectedClusterId: busy.clusterId,
      onReady: (ready) => {
        for (const [id, body] of unsent) ready.write(id, body);
        unsent.clear();
      },
      onMessage: (_from, message) => {
        if (message.body.kind === 'lease') this.#deliver(busy, message);
      },
      onHealth: () => undefined,
      onGoodbye: () => this.close(),
      beforeFlush: () => undefined,
      onGone: () => (this.#detour = undefined),
    });
    return { busy, connection, unsent };
  }
}
