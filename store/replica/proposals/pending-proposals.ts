/**
 * Takes the store's commands into the log, and tracks them to their result (S26). It rejects those
 * of clients that apply would reject anyway. No method is `async`, which would cost a promise.
 */
import { ProposalTracker } from '../../../raft/service';
import type { Demand, ProposalTrackerOptions, ServiceErrors } from '../../../raft/service';
import { hasAlarm, shownAlarms } from '../../alarm';
import { refusedByAlarms, refusedByMemory } from '../../command';
import type { CommandBody, CommandOrigin, CommandResult } from '../../command';
import type { StoreError } from '../../errors';
import type { OptimisticPutOptions, Txn } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import type { WriteAttempt } from '../../write-id';
import { following, type ServedState } from '../replica-state';
import { createError, toStoreError } from './create-error';
import { encodeFencedCommand } from './fenced-command';
import { originalResult } from './original-result';
import { checkAuthBytes, checkEntryBytes } from './request-limits';

export interface PendingProposalsOptions extends Omit<ProposalTrackerOptions, keyof ServiceErrors> {
  readonly memberId: string;
  /** Increases with each start of the member, so that no request ID is used twice. */
  readonly incarnation: number;
  readonly state: ServedState;
  /** See `MemberStatus.indexCause`. */
  readonly indexCause?: (() => string | undefined) | undefined;
  /** Reports corruption that a read meets. */
  readonly checked: <T>(read: Promise<T>) => Promise<T>;
}

/** This member's proposals in flight. */
export class PendingProposals extends ProposalTracker<CommandResult> {
  readonly #options: PendingProposalsOptions;

  constructor(options: PendingProposalsOptions) {
    const { queuedBytesMax = STORE_LIMITS.queuedWriteBytesMax } = options;
    super({ ...options, createError, convertError: toStoreError, queuedBytesMax });
    this.#options = options;
  }

  /**
   * Replicates a command. Resolves with its result, or rejects if apply rejected it. A client's
   * command has a `demand`, and waits for admission (R110).
   */
  submit(body: CommandBody, origin: CommandOrigin = {}, demand?: Demand): Promise<CommandResult> {
    const { memberId, incarnation } = this.#options;
    const encode = (fence: number, counter: number): Uint8Array =>
      encodeFencedCommand(fence, { memberId, incarnation, counter }, body, origin);
    return this.track(encode, { demand, isRepeatable: origin.writeId !== undefined });
  }

  /** Submits a client's command. One that has a write id is applied at most once (S54). */
  write(body: CommandBody, attempt: WriteAttempt = {}): Promise<CommandResult> {
    const { state, checked } = this.#options;
    const { writeId, caller, timeoutMs, trace } = attempt;
    const refusal = this.#refusalOf(body, attempt);
    if (refusal !== undefined) return Promise.reject(refusal);
    // For unknown clients the kind is the flow, so that a grant or a compaction passes their puts.
    const flow = attempt.connection ?? writeId?.sessionId ?? body.kind;
    const demand = { flow, timeoutMs, trace };
    const applied = this.submit(body, { writeId, caller }, demand);
    if (writeId === undefined) return applied;
    return applied.then((result) =>
      result.kind === 'repeat'
        ? checked(originalResult(body, result.outcome, following(state)))
        : result,
    );
  }

  /**
   * Writes an optimistic put. Its exemption enters the log only under the alarm (S59). No deletion
   * needs a new key, so only upkeep may create one.
   */
  writePut(
    txn: Txn,
    attempt: WriteAttempt & OptimisticPutOptions,
    isCreate: boolean,
  ): Promise<CommandResult> {
    const { quotaExemption } = attempt;
    const isExempt = quotaExemption === 'upkeep' || (quotaExemption === 'deletion' && !isCreate);
    if (isExempt && hasAlarm(this.#options.state.current.alarms(), 'noSpace')) {
      return this.write({ kind: 'txn', txn, isQuotaExempt: true }, attempt);
    }
    return this.write({ kind: 'txn', txn }, attempt);
  }

  /** An entry with request `counter` of this member was applied. */
  applied(counter: number, result: CommandResult): void {
    if (result.kind === 'failed') this.reject(counter, result.error);
    else this.resolve(counter, result);
  }

  #refusalOf(body: CommandBody, { isRepeat }: WriteAttempt): StoreError | undefined {
    const { state, indexCause } = this.#options;
    const excess = body.kind === 'txn' ? checkEntryBytes(body.txn) : undefined;
    if (excess !== undefined) return excess;
    const { current } = state;
    // An alarm may be younger than the first attempt, so for a repeat the log decides.
    const alarms =
      isRepeat === true ? [] : shownAlarms(current.alarms(), current.members().members);
    const refusal = refusedByAlarms(alarms, body, indexCause);
    if (refusal !== undefined || body.kind !== 'auth') return refusal;
    return checkAuthBytes(body.change) ?? refusedByMemory(alarms, body.change, indexCause?.());
  }
}
