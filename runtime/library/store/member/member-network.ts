/**
 * The network of a member in a worker thread: its peers', if it has any, plus the links of its own
 * program. It also notices when a peer rejects this member's log (R66). A replica only logs that,
 * but a program must learn that its member will never serve.
 */
import type { MessagePort } from 'node:worker_threads';
import { acceptPort } from '../../../../base/node/port-link';
import { unusableLink } from '../../../../base/node/unusable-link';
import type {
  Acceptor,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../../../../base/ports/network';
import { CLOSE_CODES } from '../../../../raft/transport/hello';

const LOG_REJECTED: readonly number[] = [CLOSE_CODES.otherLog, CLOSE_CODES.oldIncarnation];

/** A network for one replica. */
export class MemberNetwork implements Network {
  /** Resolves with the peer's message. */
  readonly rejected: Promise<string>;
  readonly #peers: Network | undefined;
  /** By address. Each resolves once the first dial was answered or has failed. */
  readonly #contacts = new Map<string, Promise<void>>();
  #reject: (message: string) => void = () => undefined;
  #accept: Acceptor | undefined;

  constructor(peers: Network | undefined) {
    this.#peers = peers;
    this.rejected = new Promise((resolve) => (this.#reject = resolve));
  }

  listen(address: string, accept: Acceptor): Promise<Listener> {
    this.#accept = accept;
    const none = { address, close: () => Promise.resolve() };
    return this.#peers?.listen(address, accept) ?? Promise.resolve(none);
  }

  dial(address: string, protocol: Protocol, handler: LinkHandler): Link {
    if (this.#peers === undefined) return unusableLink(address, handler, 'no "members" were given');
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
    acceptPort(port, (link) => this.#accept?.(link, 'kv'));
  }
}
