/** Takes the commands of clients into the log, or rejects those that apply would reject anyway. */
import { hasAlarm, shownAlarms, type Alarms } from '../../alarm';
import type { Caller } from '../../auth';
import {
  refusedByAlarms,
  refusedByMemory,
  type CommandBody,
  type CommandResult,
} from '../../command';
import type { OptimisticPutOptions, Txn } from '../../kv';
import type { WriteAttempt } from '../../write-id';
import { following, type ServedState } from '../replica-state';
import { originalResult } from './original-result';
import type { PendingProposals } from './pending-proposals';
import { checkAuthBytes, checkEntryBytes } from './request-limits';

/** What writes need of their store. */
export interface ClientWritesOptions {
  readonly state: ServedState;
  readonly proposals: PendingProposals;
  /** Whose permissions apply; absent for a trusted client. */
  readonly caller?: Caller | undefined;
  /** See `MemberStatus.indexCause`. */
  readonly indexCause?: (() => string | undefined) | undefined;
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
    const { state, proposals, caller, checked, indexCause } = this.#options;
    const { writeId, isRepeat, timeoutMs, trace } = attempt;
    const excess = body.kind === 'txn' ? checkEntryBytes(body.txn) : undefined;
    if (excess !== undefined) return Promise.reject(excess);
    // An alarm may be younger than the first attempt, so for a repeat the log decides.
    const alarms = isRepeat === true ? [] : this.#alarms();
    let refusal = refusedByAlarms(alarms, body, indexCause);
    if (body.kind === 'auth') {
      refusal ??=
        checkAuthBytes(body.change) ?? refusedByMemory(alarms, body.change, indexCause?.());
    }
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
   * needs a new key, so only upkeep may create one.
   */
  submitPut(
    txn: Txn,
    attempt: WriteAttempt & OptimisticPutOptions,
    isCreate: boolean,
  ): Promise<CommandResult> {
    const { quotaExemption } = attempt;
    const isExempt = quotaExemption === 'upkeep' || (quotaExemption === 'deletion' && !isCreate);
    if (isExempt && this.#isFull()) {
      return this.submit({ kind: 'txn', txn, isQuotaExempt: true }, attempt);
    }
    return this.submit({ kind: 'txn', txn }, attempt);
  }

  /** The alarms under the IDs that an error should name. */
  #alarms(): Alarms {
    const { state } = this.#options;
    return shownAlarms(state.current.alarms(), state.current.members().members);
  }

  #isFull(): boolean {
    return hasAlarm(this.#options.state.current.alarms(), 'noSpace');
  }
}
