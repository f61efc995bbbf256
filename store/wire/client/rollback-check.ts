/**
 * Notices that the store behind a client's cluster ID has lost what the client has seen (S98). A
 * watch that resumed there would skip new writes, and never take back the lost ones. A store goes
 * back only across a restart, so each connection is checked once, and only if it carries a watch.
 *
 * Either of these is proof, which a lagging member cannot give:
 *
 *   - Its linearizable revision is below one that the client has seen before it asked.
 *   - It has a leader, and knows a member by another log than the previous replica did (S69).
 *
 * If no watch is open, the second proof is kept for the next one that continues an earlier read.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { finalError, type StoreError } from '../../errors';
import { compareFoundings, type LogMarks } from '../../founding';
import type { Revision } from '../../kv';
import type { ServerBody } from '../messages';
import type { ClientConnection } from './client-connection';

const RETRY_DELAY_MS = 100;
const FOUNDED_AGAIN = 'it has been founded or restored again';

/** What the check needs of its client. */
export interface RollbackHost {
  readonly clock: Clock;
  current(): ClientConnection | undefined;
  nextId(): number;
  hasWatches(): boolean;
  failWatches(error: StoreError): void;
}

/** What a client has seen of its store. */
export class RollbackCheck {
  readonly #host: RollbackHost;
  /** The newest revision from before the current connection; 0 once that has been checked. */
  #uncheckedRevision = 0;
  #newestRevision = 0;
  /** The newest revision seen of a former founding, until a watch has reported that; else 0. */
  #lostRevision = 0;
  #logMarks: LogMarks = [];
  /** The marks of a replica without a leader, which may be one member that has lost its data. */
  #unprovenMarks: LogMarks = [];
  #askedId: number | undefined;
  #cancelRetry: Cancel | undefined;

  constructor(host: RollbackHost) {
    this.#host = host;
  }

  /** The newest revision in any response so far, unless the store has lost it (S50). */
  get seenRevision(): Revision {
    return Math.max(this.#uncheckedRevision, this.#newestRevision) as Revision;
  }

  /** Whether events must wait, because a response that may end their watches is about to come. */
  get isJudging(): boolean {
    return this.#askedId !== undefined && this.#host.current()?.hasLeader === true;
  }

  /** The error of a new watch whose start may be a revision of a former founding. */
  refuse(startRevision: Revision): StoreError | undefined {
    if (this.#lostRevision === 0 || startRevision === 0) return undefined;
    return startRevision > this.#lostRevision + 1 ? undefined : this.#report(FOUNDED_AGAIN);
  }

  /** Call it before the watches resume on `connection`. */
  moveTo({ logMarks, hasLeader }: ClientConnection): void {
    this.#uncheckedRevision = this.seenRevision;
    this.#newestRevision = 0;
    this.#askedId = undefined;
    this.#unprovenMarks = logMarks;
    if (hasLeader) this.#adopt(logMarks);
  }

  /**
   * Asks for the current revision, if that is due. It bypasses the table of requests, where the
   * lack of a leader would make the client leave a replica that can still serve its watches.
   */
  ask(): void {
    if (this.#uncheckedRevision === 0 || this.#askedId !== undefined) return;
    const connection = this.#host.current();
    if (connection === undefined || !this.#host.hasWatches()) return;
    this.#askedId = this.#host.nextId();
    connection.write(this.#askedId, { kind: 'currentRevision' });
  }

  /** Notes any message of a replica. */
  see(id: number, body: ServerBody): void {
    if (this.#unprovenMarks.length > 0 && this.#host.current()?.hasLeader === true) {
      this.#adopt(this.#unprovenMarks);
    }
    if ('revision' in body && body.revision > this.#newestRevision) {
      this.#newestRevision = body.revision;
    } else if (body.kind === 'txn' && body.result.revision > this.#newestRevision) {
      this.#newestRevision = body.result.revision;
    }
    if (id === this.#askedId) this.#judge(body);
  }

  close(): void {
    this.#cancelRetry?.();
  }

  #judge(response: ServerBody): void {
    this.#askedId = undefined;
    if (response.kind === 'revision') {
      const seen = this.#uncheckedRevision;
      const hasEnded = this.#adopt(this.#unprovenMarks);
      this.#uncheckedRevision = 0;
      if (hasEnded || response.revision >= seen) return;
      const proof = `it has gone back from revision ${seen} to ${response.revision}`;
      this.#host.failWatches(this.#report(proof));
    } else if (response.kind === 'failure' && response.failure.code !== 'STORE_AUTH_REFUSED') {
      this.#cancelRetry?.();
      this.#cancelRetry = this.#host.clock.after(RETRY_DELAY_MS, () => this.ask());
    }
  }

  /** Takes the marks of a replica that belongs to a quorum. True if that has ended the watches. */
  #adopt(logMarks: LogMarks): boolean {
    const isOther = compareFoundings(this.#logMarks, logMarks) === 'other';
    if (logMarks.length > 0) this.#logMarks = logMarks;
    this.#unprovenMarks = [];
    if (!isOther) return false;
    this.#lostRevision = Math.max(this.#lostRevision, this.#uncheckedRevision);
    if (!this.#host.hasWatches()) return false;
    this.#host.failWatches(this.#report(FOUNDED_AGAIN));
    return true;
  }

  /** The program hears of a loss once: its next watch may start from a new list. */
  #report(proof: string): StoreError {
    this.#uncheckedRevision = 0;
    this.#lostRevision = 0;
    const message =
      `Watch failed: the store has lost its history: ${proof}. Check that it runs on the right ` +
      'data. Then discard what you have read from it, and list again';
    return finalError('STORE_FUTURE_REVISION', message);
  }
}
