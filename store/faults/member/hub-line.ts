/** A member's end of the way to the hub. Without a hub, every request proceeds. */
import type { HubMessage, MemberMessage, Verdict, WatchOrder } from '../messages';

/** Matches verdicts with questions, and orders with watches. */
export class HubLine {
  /** What obeys the orders for each watch. */
  readonly watches = new Map<number, (order: WatchOrder['kind'] | 'free') => void>();
  readonly #send: (message: MemberMessage) => void;
  readonly #asked = new Map<number, (verdict: Verdict) => void>();
  #lastId = 0;
  #isClosed = false;

  /** `send` delivers in order, and never within the call. */
  constructor(send: (message: MemberMessage) => void) {
    this.#send = send;
  }

  nextId(): number {
    return ++this.#lastId;
  }

  tell(message: MemberMessage): void {
    if (!this.#isClosed) this.#send(message);
  }

  /** Sends a message that gets a verdict. */
  ask(message: Extract<MemberMessage, { kind: 'request' | 'served' | 'pass' }>): Promise<Verdict> {
    if (this.#isClosed) return Promise.resolve({ kind: 'verdict', id: message.id });
    this.#send(message);
    return new Promise((resolve) => this.#asked.set(message.id, resolve));
  }

  receive(message: HubMessage): void {
    if (message.kind !== 'verdict') {
      this.watches.get(message.id)?.(message.kind);
      return;
    }
    this.#asked.get(message.id)?.(message);
    this.#asked.delete(message.id);
  }

  /** The hub has ended, and its faults with it. */
  close(): void {
    this.#isClosed = true;
    for (const id of this.#asked.keys()) this.receive({ kind: 'verdict', id });
    for (const obey of this.watches.values()) obey('free');
  }
}
