/**
 * One request of a client, and the rules for sending it again (S26, S54). A write that may have
 * been applied is *in doubt*. It is repeated only under its write id, and if it then fails for
 * any reason but its own recorded result, its outcome is unknown.
 */
import { onAbort } from '../../../base/async/abortable';
import type { Ticket } from '../../../base/async/admission/admission';
import type { Clock } from '../../../base/ports/clock';
import { errorAfter, finalError, type StoreError, type StoreErrorCode } from '../../errors';
import type { WriteAttempt } from '../../write-id';
import type { ClientBody, ServerBody } from '../messages';
import type { ClientConnection } from './client-connection';
import type { OpenSession } from './write-sessions';

/**
 * - `read`: harmless to repeat.
 * - `write`: repeated under a write id.
 * - `once`: never repeated after it may have taken effect.
 */
export type RequestKind = 'read' | 'write' | 'once';

/** Errors of an attempt that certainly did nothing. Another replica may succeed. */
const NOT_SERVED: ReadonlySet<StoreErrorCode> = new Set([
  'STORE_STOPPED',
  'RAFT_NO_LEADER',
  'RAFT_NOT_LEADER',
  'RAFT_PROPOSAL_DROPPED',
  'RAFT_NO_SPACE',
]);
/** Errors of an attempt that may have taken effect. Another one may succeed. */
const UNDECIDED: ReadonlySet<StoreErrorCode> = new Set(['RAFT_LEADER_CHANGED', 'STORE_TIMEOUT']);

/** Errors that can describe the replica or the present permissions, and not an earlier attempt. */
const OF_THE_REPLICA: ReadonlySet<StoreErrorCode> = new Set([
  'STORE_OVERLOADED',
  'STORE_CORRUPT',
  'STORE_AUTH_REFUSED',
]);

/** Requests that are repeated like reads, but have an outcome like writes. */
const MEMBER_CHANGES: ReadonlySet<ClientBody['kind']> = new Set([
  'memberAdd',
  'memberPromote',
  'memberRemove',
  'memberMove',
]);

/** The most sessions tried for one write, or a table that evicts each new one would block it. */
const SESSIONS_PER_WRITE_MAX = 2;

/** A result that this many connections have failed to deliver gets no more time. */
const PROLONGED_CONNECTIONS_MAX = 3;

/** A renewal that has waited this long on a busy connection is also sent on another. */
const DETOUR_AFTER_MS = 500;

/** The most that the wire's field holds. */
const TIMEOUT_MS_MAX = 2 ** 32 - 1;

/** Whether a replica that fails with `error` should be left. */
export function isReplicaUnusable(error: StoreError): boolean {
  // One that is far behind the others knows of a leader, and serves nothing in time.
  return (NOT_SERVED.has(error.code) || error.code === 'STORE_TIMEOUT') && !isInjected(error);
}

/** A fault's error stands for a request whose every attempt has failed, so the caller gets it. */
function isInjected({ details }: StoreError): boolean {
  return 'fault' in details;
}

/** How a request began. */
export interface RequestStart {
  readonly body: ClientBody;
  readonly kind: RequestKind;
  readonly startMs: number;
  readonly deadlineMs: number;
  /** The number of watches that the client had opened by then. */
  readonly watchesBefore: number;
  readonly resolve: (response: ServerBody) => void;
  readonly reject: (error: Error) => void;
}

/** A request from its start to its end. */
export class PendingRequest {
  readonly start: RequestStart;
  /** The deadline of `start`, unless a result in parts has prolonged it. */
  deadlineMs: number;
  /** Where its current attempt went. */
  connection: ClientConnection | undefined;
  /** The id of its latest attempt. */
  id = 0;
  /** The frame of its current attempt has left. */
  isSent = false;
  /** What the last attempt failed with. */
  lastError: StoreError | undefined;
  /** A write's place in the client's admission. */
  ticket: Ticket<PendingRequest> | undefined;
  #isInDoubt = false;
  #mayHaveArrived = false;
  #session: OpenSession | undefined;
  #sequence = 0;
  #sessions = 0;
  #prolongedOn: Set<ClientConnection> | undefined;
  /** The pairs that had arrived of a list when its deadline was last checked. */
  #listedPairs = 0;
  #detouredId: number | undefined;
  #stopListening: (() => void) | undefined;

  constructor(start: RequestStart) {
    this.start = start;
    this.deadlineMs = start.deadlineMs;
  }

  /** The session that identifies it. */
  get session(): OpenSession | undefined {
    return this.#session;
  }

  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  /** Whether it may be sent again although an earlier attempt can still take effect. */
  get isRepeatable(): boolean {
    return this.start.kind === 'read' || this.#session !== undefined;
  }

  /** Whether it should get a write id before it is sent. */
  get needsSession(): boolean {
    const isUnidentified = this.start.kind === 'write' && this.#session === undefined;
    return isUnidentified && this.#sessions < SESSIONS_PER_WRITE_MAX;
  }

  /** Calls `listener` if `signal` aborts before the request ends. */
  listenTo(signal: AbortSignal, listener: () => void): void {
    this.#stopListening = onAbort(signal, listener);
  }

  /**
   * Moves the deadline while its result arrives in parts. A write's result may also wait behind
   * another, and a timeout would then lose values that it has deleted. A list gets more time only
   * for a new part, since its replica may stall between two.
   */
  prolongIfArriving(deadlineMs: number): void {
    const { connection } = this;
    if (connection === undefined || !this.#isArrivingOn(connection)) return;
    this.#prolongedOn = (this.#prolongedOn ?? new Set()).add(connection);
    if (this.#prolongedOn.size <= PROLONGED_CONNECTIONS_MAX) this.deadlineMs = deadlineMs;
  }

  /** True once for each attempt of a renewal that waits while a large frame is on its way. */
  takeDetour(nowMs: number): boolean {
    if (this.start.body.kind !== 'keepAliveLease' || this.#detouredId === this.id) return false;
    const isLate = nowMs - this.start.startMs >= DETOUR_AFTER_MS;
    if (!isLate || this.connection?.isBusy !== true) return false;
    this.#detouredId = this.id;
    return true;
  }

  /** Makes it the next write of `session`. */
  identify(session: OpenSession): void {
    this.#session = session;
    this.#sequence = session.begin();
    this.#sessions += 1;
  }

  /** Gives up its write id: at its end, or when no attempt under that id can be applied. */
  release(): void {
    this.#session?.end(this.#sequence);
    this.#session = undefined;
  }

  /** What the next attempt carries besides the body. */
  attempt(clock: Clock): WriteAttempt | undefined {
    if (this.start.kind !== 'write') return undefined;
    const writeId = this.#session?.writeId(this.#sequence);
    const leftMs = Math.ceil(this.deadlineMs - clock.monotonicMs());
    const timeoutMs = Math.max(1, Math.min(leftMs, TIMEOUT_MS_MAX));
    return { writeId, isRepeat: writeId !== undefined && this.#isInDoubt, timeoutMs };
  }

  /** Gives up on the current attempt's response. `mayTakeEffect` is true unless it never left. */
  abandon(mayTakeEffect: boolean): void {
    this.connection = undefined;
    this.isSent = false;
    this.#mayHaveArrived ||= mayTakeEffect;
    if (mayTakeEffect && this.start.kind !== 'read') this.#isInDoubt = true;
  }

  /** Records that the current attempt has failed. Returns whether another may succeed. */
  failed(error: StoreError): boolean {
    this.lastError = error;
    const isUndecided = UNDECIDED.has(error.code) || error.details['reason'] === 'resultDropped';
    this.abandon(isUndecided);
    if (isInjected(error)) return false;
    if (NOT_SERVED.has(error.code)) return true;
    if (isUndecided) return this.isRepeatable;
    if (error.code === 'STORE_OVERLOADED') return this.#isInDoubt;
    if (error.details['reason'] === 'authRevisionOld') {
      // This is the result of the write id, so no attempt under it can be applied any more.
      this.#isInDoubt = false;
      this.#sessions = 0;
      this.release();
      return true;
    }
    if (error.code !== 'STORE_SESSION_EXPIRED' || this.#isInDoubt) return false;
    // The only attempt that could be applied was rejected, so a new session may take the write.
    this.release();
    this.lastError = undefined;
    return true;
  }

  resolve(response: ServerBody): void {
    this.release();
    this.#stopListening?.();
    this.start.resolve(response);
  }

  /** Ends it with the failure of an attempt, which may be the write's recorded result. */
  reject(error: StoreError): void {
    if (NOT_SERVED.has(error.code) || OF_THE_REPLICA.has(error.code)) this.giveUp(error);
    else this.#end(error);
  }

  /** Ends it without a result. `error` says why, and keeps its outcome unless it is in doubt. */
  giveUp(error: StoreError): void {
    const doubt = this.#doubtAfter(error);
    this.#end(doubt === undefined ? error : errorAfter(error, 'STORE_TIMEOUT', doubt));
  }

  /** Like {@link giveUp}, when its client ends for good. */
  close(error: StoreError): void {
    const doubt = this.#doubtAfter(error);
    this.#end(doubt === undefined ? error : finalError('STORE_CONNECTION_LOST', doubt, error));
  }

  /** Ends it at its caller's request. An attempt that has a connection leaves in this turn. */
  abort(reason: unknown): void {
    this.abandon(this.connection !== undefined);
    const message = `Outcome of ${this.start.body.kind} unknown: it was aborted after it was sent`;
    const isUnknown = MEMBER_CHANGES.has(this.start.body.kind)
      ? this.#mayHaveArrived
      : this.#isInDoubt;
    this.#end(isUnknown ? errorAfter(reason, 'STORE_TIMEOUT', message) : (reason as Error));
  }

  #isArrivingOn(connection: ClientConnection): boolean {
    const { arrivingId } = connection;
    if (this.start.kind === 'write') return arrivingId !== undefined;
    if (this.start.body.kind !== 'list') return arrivingId === this.id;
    const before = this.#listedPairs;
    this.#listedPairs = connection.listedPairs(this.id);
    return this.#listedPairs > before;
  }

  /** The message for a write in doubt, unless `error` already leaves the outcome unknown. */
  #doubtAfter({ outcome, message }: StoreError): string | undefined {
    if (!this.#isInDoubt || outcome === 'unknown') return undefined;
    return `Outcome of ${this.start.body.kind} unknown: it could not be repeated: ${message}`;
  }

  #end(error: Error): void {
    this.release();
    this.#stopListening?.();
    this.start.reject(error);
  }
}
