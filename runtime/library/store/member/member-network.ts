/**
 * The network of a member in a worker thread: its peers', if it has any, plus the links of its own
 * program. It also notices when a peer rejects this member's log (R66). A replica only logs that,
 * but a program must learn that its member will never serve.
 */
import type { MessagePort } from 'node:worker_threads';
import { acceptPort } from '../../../../base/node/port-link';
import type {
  Acceptor,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../../../../base/ports/network';
import { CLOSE_CODES } from '../../../../raft/transport/hello';
import { ANY_ORIGIN, BY_COMMON_NAME, sharedTlsOrigin, type OriginOf } from '../../../../store/wire';
import { peerNetworkOf, type MemberPlan } from './plan';

const LOG_REJECTED: readonly number[] = [CLOSE_CODES.otherLog, CLOSE_CODES.oldIncarnation];

/** A network for one replica. */
export class MemberNetwork implements Network {
  /** Resolves with the peer's message. */
  readonly rejected: Promise<string>;
  /** The address of a peer that has answered as a member of another cluster. */
  stranger: string | undefined;
  readonly #peers: Network;
  /** With TLS, the name that only members' certificates have. */
  readonly #peerName: string | undefined;
  readonly #ownLinks = new WeakSet<Link>();
  /** By address. Each resolves once the first dial was answered or has failed. */
  readonly #contacts = new Map<string, Promise<void>>();
  #reject: (message: string) => void = () => undefined;
  #accept: Acceptor | undefined;

  constructor({ network }: MemberPlan) {
    this.#peers = peerNetworkOf(network);
    this.#peerName = network?.tls && network.cluster;
    this.rejected = new Promise((resolve) => (this.#reject = resolve));
  }

  /** The program owns the directory, so it has full access. All others are subject to roles. */
  readonly originOf: OriginOf = (link) => {
    if (this.#ownLinks.has(link)) return { ...ANY_ORIGIN, holder: 'trusted' };
    if (this.#peerName === undefined) return ANY_ORIGIN;
    return sharedTlsOrigin(link, this.#peerName, BY_COMMON_NAME);
  };

  listen(address: string, accept: Acceptor): Promise<Listener> {
    this.#accept = accept;
    return this.#peers.listen(address, accept);
  }

  dial(address: string, protocol: Protocol, handler: LinkHandler): Link {
    if (protocol !== 'raft') return this.#peers.dial(address, protocol, handler);
    let contacted: () => void = () => undefined;
    const contact = new Promise<void>((resolve) => (contacted = resolve));
    if (!this.#contacts.has(address)) this.#contacts.set(address, contact);
    // A peer rejects before its hello. After it, the same codes are this member's own verdict.
    let hasHello = false;
    return this.#peers.dial(address, protocol, {
      ...handler,
      onFrame: (frame) => {
        hasHello = true;
        contacted();
        handler.onFrame(frame);
      },
      onClose: (reason) => {
        if (!hasHello && LOG_REJECTED.includes(reason.code)) this.#reject(reason.message);
        if (reason.code === CLOSE_CODES.cluster) this.stranger = address;
        contacted();
        handler.onClose(reason);
      },
    });
  }

  /** Resolves once every peer that was dialled has answered, or could not be reached. */
  async contacted(): Promise<void> {
    await Promise.all(this.#contacts.values());
  }

  /** Takes a link of the member's own program. */
  connect(port: MessagePort): void {
    acceptPort(port, (link) => {
      this.#ownLinks.add(link);
      return this.#accept?.(link, 'kv');
    });
  }
}
