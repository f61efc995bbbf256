/**
 * The client's side of exactly-once writes (Raft §6.3; S54): it opens a session with its first
 * write, and numbers the writes.
 *
 *   none --a write--> opening --> open --expired--> none
 *                             --> rejected (so are the writes that wait) --> none
 */
import { isStoreError, type StoreError } from '../../errors';
import type { Session, WriteId } from '../../write-id';

/** The writes of one session that have not ended. */
export class OpenSession {
  readonly #session: Session;
  readonly #pending = new Set<number>();
  #lastSequence = 0;
  #firstPending = 1;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Numbers a write. */
  begin(): number {
    this.#pending.add(++this.#lastSequence);
    return this.#lastSequence;
  }

  /** What an attempt that is sent now carries. */
  writeId(sequence: number): WriteId {
    const { sessionId, token } = this.#session;
    return { sessionId, token, sequence, firstPending: this.#firstPending };
  }

  /** The write will not be sent again, so the cluster may drop its outcome. */
  end(sequence: number): void {
    this.#pending.delete(sequence);
    while (this.#firstPending <= this.#lastSequence && !this.#pending.has(this.#firstPending)) {
      this.#firstPending += 1;
    }
  }
}

/** What the sessions need of their client. */
export interface WriteSessionsHost {
  open(): Promise<Session>;
  /** Writes that waited for a session may proceed. */
  onOpened(): void;
  /** The cluster has refused a session, so the writes that wait for one fail. */
  onRejected(error: StoreError): void;
}

/** The session that new writes use. */
export class WriteSessions {
  readonly #host: WriteSessionsHost;
  #current: OpenSession | undefined;
  #isOpening = false;

  constructor(host: WriteSessionsHost) {
    this.#host = host;
  }

  /** The session for a new write. After `opening`, ask again at `onOpened`. */
  take(): OpenSession | 'opening' {
    if (this.#current !== undefined) return this.#current;
    if (!this.#isOpening) void this.#open();
    return 'opening';
  }

  /** The cluster has rejected a write of `session`: later writes open another. */
  expired(session: OpenSession): void {
    if (this.#current === session) this.#current = undefined;
  }

  async #open(): Promise<void> {
    this.#isOpening = true;
    let rejection: StoreError | undefined;
    try {
      this.#current = new OpenSession(await this.#host.open());
    } catch (error) {
      if (!isStoreError(error)) throw error;
      // After an outage the next write asks again.
      if (!error.retriable || error.code === 'STORE_OVERLOADED') rejection = error;
    }
    this.#isOpening = false;
    if (rejection !== undefined) this.#host.onRejected(rejection);
    this.#host.onOpened();
  }
}
