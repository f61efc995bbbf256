/**
 * The network of a member of `openStore`: its peers', if it has any, plus the links of its own
 * program, and of the processes that share its directory.
 */
import { createServer } from 'node:net';
import { containFaults } from '../../../../base/http/contain-faults';
import { listenOn } from '../../../../base/node/network/listen-on';
import { loadWsNetwork } from '../../../../base/node/network/load-ws-network';
import type { WsNetwork } from '../../../../base/node/network/ws-network';
import type {
  Acceptor,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../../../../base/ports/network';
import { ANY_ORIGIN, BY_COMMON_NAME, sharedTlsOrigin, type OriginOf } from '../../../../store/wire';
import type { ListenerParts } from '../../raft/create-network';
import { peerNetworkOf, type MemberPlan } from './plan';

/** A network for one replica. */
export class MemberNetwork implements Network {
  /** While set, other processes cannot connect as clients. */
  rejectsClients = false;
  /** How many frames the program, and the processes that share its directory, have sent. */
  ownFrames = 0;
  /** With TLS, the name that only members' certificates have. */
  readonly #peerName: string | undefined;
  readonly #peers: Network;
  readonly #ownLinks = new WeakSet<Link>();
  readonly #logger: ListenerParts['logger'];
  #accept: Acceptor | undefined;

  constructor({ network }: MemberPlan, parts: ListenerParts) {
    this.#peers = peerNetworkOf(network, parts);
    this.#logger = parts.logger;
    this.#peerName = network?.tls && network.cluster;
  }

  /** The program owns the directory, so it has full access. All others are subject to roles. */
  readonly originOf: OriginOf = (link) => {
    if (this.#ownLinks.has(link)) return { ...ANY_ORIGIN, holder: 'trusted' };
    if (this.#peerName === undefined) return ANY_ORIGIN;
    return sharedTlsOrigin(link, this.#peerName, BY_COMMON_NAME);
  };

  listen(address: string, accept: Acceptor): Promise<Listener> {
    this.#accept = accept;
    return this.#peers.listen(address, (link, protocol) =>
      protocol === 'kv' && this.rejectsClients ? undefined : accept(link, protocol),
    );
  }

  dial(address: string, protocol: Protocol, handler: LinkHandler): Link {
    return this.#peers.dial(address, protocol, handler);
  }

  /** Takes the links of the owner's other processes. Resolves with how to end them. */
  async share(socketPath: string): Promise<() => Promise<void>> {
    const accept: Acceptor = (link, protocol) =>
      protocol === 'kv' ? this.acceptOwn(link) : undefined;
    let guests: ReturnType<WsNetwork['adopt']> | undefined;
    // WebSockets, and HTTP and TLS with them, are loaded for the first guest.
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      guests ??= loadWsNetwork({ security: { kind: 'plaintext' } }).adopt(accept);
      guests.take(socket);
    });
    containFaults(server, this.#logger);
    await listenOn(server, `unix://${socketPath}`);
    return async () => {
      server.close();
      await guests?.close();
    };
  }

  /** Takes a link of the member's own program. */
  acceptOwn(link: Link): LinkHandler | undefined {
    this.#ownLinks.add(link);
    const handler = this.#accept?.(link, 'kv');
    if (handler === undefined) return undefined;
    return {
      onOpen: () => handler.onOpen?.(),
      onDrain: () => handler.onDrain?.(),
      onStale: () => handler.onStale?.(),
      onClose: (reason) => handler.onClose(reason),
      onFrame: (frame) => {
        this.ownFrames += 1;
        handler.onFrame(frame);
      },
    };
  }
}
