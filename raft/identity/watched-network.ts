/** Collects what the handshakes say about a member's directory, for `decide` (R66). */
import type {
  Acceptor,
  CloseReason,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../../base/ports/network';
import { CLOSE_CODES } from '../transport';
import { OLD_COPY_CODES } from '../transport/peer-runs';
import type { Handshakes } from './opened-member';

const LOG_REJECTED: readonly number[] = [CLOSE_CODES.otherLog, ...OLD_COPY_CODES];

/** A network for one member. */
export class WatchedNetwork implements Network {
  /** The last message that rejected this member's log. Empty for another founding. */
  rejection: string | undefined;
  /** Set once a peer has seen a later state of this very log, so the fault is not the peer's. */
  oldCopyCode: number | undefined;
  /** A caller has claimed to be of another founding. Any program can. */
  hasMetOtherFounding = false;
  /** The addresses whose last dial ended in a rejection. */
  readonly rejecters = new Set<string>();
  onRejection: () => void = () => undefined;
  /** Where a member of another cluster has connected from. */
  foreignCaller: string | undefined;
  readonly #network: Network;
  /** The addresses that have got this member's hello, with whether another cluster is there. */
  readonly #greeted = new Map<string, { readonly isStranger: boolean }>();
  #hasShakenHands = false;
  /** By address. Each resolves once the first dial was answered or has failed. */
  readonly #contacts = new Map<string, Promise<void>>();

  constructor(network: Network) {
    this.#network = network;
  }

  /** False only if no member of its cluster can have recorded or rejected this member's log. */
  get mayHaveMetPeer(): boolean {
    if (this.#hasShakenHands || this.rejection !== undefined || this.hasMetOtherFounding)
      return true;
    return [...this.#greeted.values()].some((it) => !it.isStranger);
  }

  /** What the peers have said so far. */
  handshakes(isVoterAt: (address: string) => boolean): Handshakes {
    const { rejection, hasMetOtherFounding, foreignCaller } = this;
    return {
      rejection,
      hasMetOtherFounding,
      foreignCaller,
      isOldCopy: this.oldCopyCode !== undefined,
      rejectingVoters: [...this.rejecters].filter(isVoterAt).length,
      strangers: [...this.#greeted].flatMap(([address, it]) => (it.isStranger ? address : [])),
    };
  }

  listen(address: string, accept: Acceptor): Promise<Listener> {
    return this.#network.listen(address, (link, protocol) => {
      const handler = accept(link, protocol);
      if (protocol !== 'raft' || handler === undefined) return handler;
      return {
        ...handler,
        onFrame: (frame) => {
          handler.onFrame(frame);
          // A caller whose hello is rejected gets none in return.
          this.#hasShakenHands ||= link.isClosedHere !== true;
        },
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
    const { promise: contact, resolve: contacted }: PromiseWithResolvers<void> =
      Promise.withResolvers();
    if (!this.#contacts.has(address)) this.#contacts.set(address, contact);
    const link = this.#network.dial(address, protocol, {
      ...handler,
      onOpen: () => {
        if (!this.#greeted.has(address)) this.#greeted.set(address, { isStranger: false });
        handler.onOpen?.();
      },
      onFrame: (frame) => {
        this.#hasShakenHands = true;
        this.rejecters.delete(address);
        contacted();
        handler.onFrame(frame);
      },
      onClose: (reason) => {
        this.rejecters.delete(address);
        // First, so that the member has the details that its verdict reports.
        handler.onClose(reason);
        this.#closed(link, reason, address);
        if (reason.code === CLOSE_CODES.cluster) this.#greeted.set(address, { isStranger: true });
        contacted();
      },
    });
    return link;
  }

  /** Resolves once each peer that was dialled has answered or could not be reached. */
  contacted(): Promise<unknown> {
    return Promise.all(this.#contacts.values());
  }

  /** If this end closed the link, the same codes are its own verdict on the peer. */
  #closed(link: Link, { code, message }: CloseReason, dialled?: string): void {
    const isOtherFounding = code === CLOSE_CODES.otherFounding;
    if (isOtherFounding && link.isClosedHere === true && dialled === undefined) {
      this.hasMetOtherFounding = true;
      this.onRejection();
      return;
    }
    // A peer of another founding would reject this member too, had it been the first to notice.
    if (!isOtherFounding && (link.isClosedHere === true || !LOG_REJECTED.includes(code))) return;
    this.rejection = isOtherFounding ? '' : message;
    if (OLD_COPY_CODES.includes(code)) this.oldCopyCode = code;
    if (dialled !== undefined) this.rejecters.add(dialled);
    this.onRejection();
  }
}
