/**
 * Watches a member's handshakes for signs that it has lost its directory (R66).
 *
 * Peers reject such a member, but that stops nothing if it is a quorum by itself, as a sole founder
 * is. So after a start it serves nothing until it has heard the peers, and a rejection ends it.
 */
import { delay, type Clock } from '../../../base/ports/clock';
import type {
  Acceptor,
  CloseReason,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../../../base/ports/network';
import type { RaftSettings } from '../../../raft';
import { CLOSE_CODES } from '../../../raft/transport/hello';

const LOG_REJECTED: readonly number[] = [CLOSE_CODES.otherLog, CLOSE_CODES.oldIncarnation];
/** How long a start waits for a peer that neither answers nor refuses the connection. */
const CONTACT_MS = 2_000;
/** Time for a peer to connect, once it dials. */
const CONNECT_MS = 250;

/** A network for one member. */
export class WatchedNetwork implements Network {
  /** Resolves with the message of a peer that has rejected this member's log. */
  readonly rejected: Promise<string>;
  /** The address of a peer that has answered as a member of another cluster. */
  stranger: string | undefined;
  /** Where a member of another cluster has connected from. */
  foreignCaller: string | undefined;
  readonly #network: Network;
  /** By address. Each resolves once the first dial was answered or has failed. */
  readonly #contacts = new Map<string, Promise<void>>();
  #rejection: string | undefined;
  #reject: (message: string) => void = () => undefined;

  constructor(network: Network) {
    this.#network = network;
    this.rejected = new Promise((resolve) => (this.#reject = resolve));
  }

  listen(address: string, accept: Acceptor): Promise<Listener> {
    return this.#network.listen(address, (link, protocol) => {
      const handler = accept(link, protocol);
      if (protocol !== 'raft' || handler === undefined) return handler;
      return {
        ...handler,
        onClose: (reason) => {
          this.#closed(link, reason);
          if (reason.code === CLOSE_CODES.cluster) this.foreignCaller = link.remoteAddress;
          handler.onClose(reason);
        },
      };
    });
  }

  dial(address: string, protocol: Protocol, handler: LinkHandler): Link {
    if (protocol !== 'raft') return this.#network.dial(address, protocol, handler);
    let contacted: () => void = () => undefined;
    const contact = new Promise<void>((resolve) => (contacted = resolve));
    if (!this.#contacts.has(address)) this.#contacts.set(address, contact);
    const link = this.#network.dial(address, protocol, {
      ...handler,
      onFrame: (frame) => {
        contacted();
        handler.onFrame(frame);
      },
      onClose: (reason) => {
        this.#closed(link, reason);
        if (reason.code === CLOSE_CODES.cluster) this.stranger = address;
        contacted();
        handler.onClose(reason);
      },
    });
    return link;
  }

  /**
   * Waits until each known peer has answered or could not be reached, and resolves with the
   * rejection, if there is one. A sole voter first listens for peers that it may have forgotten,
   * which dial at least once per election timeout (N8). It does so at every start, because a
   * rejected start leaves a directory behind.
   */
  async hearPeers(
    clock: Clock,
    settings: RaftSettings,
    isSoleVoter: boolean,
  ): Promise<string | undefined> {
    const done = new AbortController();
    const wait = (ms: number): Promise<unknown> =>
      Promise.race([this.rejected, delay(clock, ms, done.signal)]);
    await wait(isSoleVoter ? settings.electionTimeoutTicks * settings.tickMs + CONNECT_MS : 0);
    await Promise.race([wait(CONTACT_MS), Promise.all(this.#contacts.values())]);
    done.abort();
    return this.#rejection;
  }

  /** If this end closed the link, the same codes are its own verdict on the peer. */
  #closed(link: Link, { code, message }: CloseReason): void {
    if (link.isClosedHere === true || !LOG_REJECTED.includes(code)) return;
    this.#rejection = message;
    this.#reject(message);
  }
}
