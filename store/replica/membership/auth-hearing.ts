/**
 * Holds clients back after a start, until the peers have had their chance to tell of an
 * `auth enable` that this member missed while it was down (S51).
 *
 * The wait ends once each peer has sent a hello or could not be reached, or a leader is known. A
 * peer with authentication refuses this member's hello, and sends its own only when it dials.
 *
 * The member knows the answer only once it has heard a leader or a majority of the voters, since a
 * minority may have missed the entry together. Until then, `Completeness` lets it serve no key.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Link, LinkHandler } from '../../../base/ports/network';

/** The limits are counted in steps, so that a stalled event loop does not use them up. */
const STEP_MS = 100;
/** For a peer that neither responds nor refuses the connection. */
const SILENT_MS = 2_000;

/** WebSocket's close code. */
const GOING_AWAY = 1001;

/** The wait of one start. */
export class AuthHearing {
  readonly #clock: Clock;
  /** How long each peer that is still to be heard may take, from the start. */
  readonly #limitsMs: Map<string, number>;
  readonly #heard = new Set<string>();
  #knowsLeader = false;
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();
  #cancel: Cancel | undefined;

  /** Without `peerIds`, there is no wait. */
  constructor(clock: Clock, peerIds: readonly string[]) {
    this.#clock = clock;
    this.#limitsMs = new Map(peerIds.map((id) => [id, SILENT_MS]));
    this.#step(0);
  }

  /** Resolves when the wait ends. Undefined from then on. */
  get pending(): Promise<void> | undefined {
    return this.#limitsMs.size > 0 ? this.#ended.promise : undefined;
  }

  /** Whether it has heard a leader, or a majority of `voters`, among which it may be itself. */
  hasHeard(voters: readonly string[], ownId: string): boolean {
    if (this.#knowsLeader) return true;
    return 2 * voters.filter((id) => id === ownId || this.#heard.has(id)).length > voters.length;
  }

  /** The peer's hello is accepted. */
  onHello(peerId: string): void {
    this.#heard.add(peerId);
    this.settle(peerId);
  }

  onLeader(): void {
    this.#knowsLeader = true;
    this.end();
  }

  /** Waits for the peer no longer. */
  settle(peerId: string): void {
    if (this.#limitsMs.delete(peerId) && this.#limitsMs.size === 0) this.end();
  }

  /** The peer asks for a credential, so authentication is on. No time ends the wait for it. */
  onRefused(peerId: string): void {
    if (this.#limitsMs.has(peerId)) this.#limitsMs.set(peerId, Infinity);
  }

  end(): void {
    this.#limitsMs.clear();
    this.#cancel?.();
    this.#ended.resolve();
  }

  /** Calls `accept` when the wait is over, and reads nothing from the link until then. */
  hold(link: Link, accept: () => LinkHandler | undefined): LinkHandler | undefined {
    const { pending } = this;
    if (pending === undefined) return accept();
    let handler: LinkHandler | undefined;
    let isClosed = false;
    link.pause();
    void pending.then(() => {
      if (isClosed) return;
      handler = accept();
      link.resume();
      if (handler === undefined) link.close(GOING_AWAY, 'member is shutting down');
    });
    return {
      onFrame: (frame) => handler?.onFrame(frame),
      onDrain: () => handler?.onDrain?.(),
      onClose: (reason) => {
        isClosed = true;
        handler?.onClose(reason);
      },
    };
  }

  #step(waitedMs: number): void {
    for (const [id, limitMs] of this.#limitsMs) if (waitedMs >= limitMs) this.settle(id);
    if (this.#limitsMs.size === 0) return;
    this.#cancel = this.#clock.after(STEP_MS, () => this.#step(waitedMs + STEP_MS));
  }
}
