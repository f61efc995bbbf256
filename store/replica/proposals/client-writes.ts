/** Takes the commands of clients into the log, or rejects those that apply would reject anyway. */
import { hasAlarm, shownAlarms, type Alarms } from '../../alarm';
import type { Caller } from '../../auth';
import {
  quotaExceeded,
  refusedByAlarms,
  sessionExpired,
  type CommandBody,
  type CommandResult,
} from '../../command';
import { storeError } from '../../errors';
import type { OptimisticPutOptions, Txn } from '../../kv';
import { DELETION_SCHEMA_VERSION, LATEST_SCHEMA_VERSION } from '../../mvcc';
import type { WriteAttempt } from '../../write-id';
import type { FormatGate } from '../format-gate';
import { following, type ServedState } from '../replica-state';
import { originalResult } from './original-result';
import type { PendingProposals } from './pending-proposals';
import { checkAuthBytes, checkEntryBytes, isLargeTxn } from './request-limits';

/** What writes need of their store. */
export interface ClientWritesOptions {
  readonly state: ServedState;
  readonly proposals: PendingProposals;
  /** Whose permissions apply; absent for a trusted client. */
  readonly caller?: Caller | undefined;
  readonly formatGate: FormatGate;
  /** Resolves when the state includes all that was committed before the call. */
  readonly catchUp: () => Promise<unknown>;
  /** Reports corruption that a read meets. */
  readonly checked: <T>(read: Promise<T>) => Promise<T>;
}

/** The write path of a store. The usual one is not `async`, which would cost a promise. */
export class ClientWrites {
  readonly #options: ClientWritesOptions;

  constructor(options: ClientWritesOptions) {
    this.#options = options;
  }

  /** Resolves with the command's result. One that has a write id is applied at most once (S54). */
  submit(body: CommandBody, attempt: WriteAttempt = {}): Promise<CommandResult> {
    const { state, proposals, caller, checked } = this.#options;
    const { writeId, isRepeat, timeoutMs, trace } = attempt;
    if (body.kind === 'txn' && body.isLarge !== true && isLargeTxn(body.txn))
      return this.#submitLarge(body, attempt);
    // An old member would exit on a write id, so none gets into the log before the first session.
    if (writeId !== undefined && state.current.sessionCount() === 0)
      return this.#submitLater(body, attempt);
    // An alarm may be younger than the first attempt, so for a repeat the log decides.
    const refusal =
      refusedByAlarms(isRepeat === true ? [] : this.#alarms(), body) ??
      (body.kind === 'auth' ? checkAuthBytes(body.change) : undefined);
    if (refusal !== undefined) return Promise.reject(refusal);
    // For unknown clients the kind is the flow, so that a grant or a compaction passes their puts.
    const demand = {
      flow: attempt.connection ?? writeId?.sessionId ?? body.kind,
      timeoutMs,
      trace,
    };
    if (writeId === undefined) return proposals.submit(body, caller && { caller }, demand);
    return proposals
      .submit(body, { writeId, ...(caller && { caller }) }, demand)
      .then((result) =>
        result.kind === 'repeat'
          ? checked(originalResult(body, result.outcome, following(state)))
          : result,
      );
  }

  /**
   * Submits an optimistic put. Its exemption enters the log only under the alarm (S59). No deletion
   * needs a new key, so a create has none.
   */
  submitPut(
    txn: Txn,
    attempt: WriteAttempt & OptimisticPutOptions,
    isCreate: boolean,
  ): Promise<CommandResult> {
    if (attempt.quotaExemption !== undefined && !isCreate && this.#isFull()) {
      if (this.#options.state.current.schema() >= DELETION_SCHEMA_VERSION) {
        return this.submit({ kind: 'txn', txn, isQuotaExempt: true }, attempt);
      }
      if (attempt.quotaExemption === 'deletion') return this.#submitFirstExempt(txn, attempt);
    }
    return this.submit({ kind: 'txn', txn }, attempt);
  }

  /** Why no entry of `format` may be proposed, or undefined if one may (S57, S60). */
  async whyBelow(format: number): Promise<string | undefined> {
    const { state, formatGate, catchUp } = this.#options;
    const check = (): string | undefined =>
      state.current.schema() >= format ? undefined : formatGate(format);
    if (state.current.schema() >= format || check() !== undefined) return check();
    // The move is final, and a member that lags may not know of one that has joined.
    await catchUp();
    return check();
  }

  async #submitFirstExempt(txn: Txn, attempt: WriteAttempt): Promise<CommandResult> {
    const reason = await this.whyBelow(DELETION_SCHEMA_VERSION);
    const body = { kind: 'txn', txn } as const;
    if (!this.#isFull()) return this.submit(body, attempt);
    if (reason === undefined) return this.submit({ ...body, isQuotaExempt: true }, attempt);
    if (attempt.isRepeat === true) return this.submit(body, attempt);
    throw quotaExceeded(this.#alarms(), reason);
  }

  async #submitLarge(
    body: Extract<CommandBody, { kind: 'txn' }>,
    attempt: WriteAttempt,
  ): Promise<CommandResult> {
    const excess = checkEntryBytes(body.txn);
    if (excess !== undefined) throw excess;
    const reason = await this.whyBelow(LATEST_SCHEMA_VERSION);
    if (reason === undefined) return this.submit({ ...body, isLarge: true }, attempt);
    const obstacle = `it needs storage format ${LATEST_SCHEMA_VERSION}, but ${reason}`;
    // This member may lag behind one that took the earlier attempt.
    if (attempt.isRepeat === true) throw sessionExpired(obstacle);
    throw storeError('STORE_TOO_LARGE', `Request too large: ${obstacle}`, {
      details: { obstacle },
    });
  }

  /** The alarms under the IDs that an error should name. */
  #alarms(): Alarms {
    const { state } = this.#options;
    return shownAlarms(state.current.alarms(), state.current.members().members);
  }

  /** Whether only the quota blocks writes. Under a `corrupt` alarm, none may move the format. */
  #isFull(): boolean {
    const alarms = this.#options.state.current.alarms();
    return hasAlarm(alarms, 'noSpace') && !hasAlarm(alarms, 'corrupt');
  }

  /** Submits after catching up: this member may lag behind the one that opened the session. */
  #submitLater(body: CommandBody, attempt: WriteAttempt): Promise<CommandResult> {
    const { state, catchUp } = this.#options;
    return catchUp().then(() => {
      if (state.current.sessionCount() > 0) return this.submit(body, attempt);
      throw sessionExpired('this cluster has no sessions');
    });
  }
}
