/** Takes the commands of clients into the log, or rejects those that apply would reject anyway. */
import type { Caller } from '../../auth';
import {
  refusedByAlarms,
  sessionExpired,
  type CommandBody,
  type CommandResult,
} from '../../command';
import type { StoreError } from '../../errors';
import type { WriteAttempt } from '../../write-id';
import type { ServedState } from '../replica-state';
import { originalResult } from './original-result';
import type { PendingProposals } from './pending-proposals';

/** What writes need of their store. */
export interface ClientWritesOptions {
  readonly state: ServedState;
  readonly proposals: PendingProposals;
  /** Whose permissions apply; absent for a trusted client. */
  readonly caller?: Caller | undefined;
  /** The rejection while too many entries wait to be applied. */
  readonly overload: () => StoreError | undefined;
  /** Resolves when the state includes all that was committed before the call. */
  readonly catchUp: () => Promise<unknown>;
  /** Reports corruption that a read meets. */
  readonly checked: <T>(read: Promise<T>) => Promise<T>;
}

/** The write path of a store. No method is `async`, which would cost each write a promise. */
export class ClientWrites {
  readonly #options: ClientWritesOptions;

  constructor(options: ClientWritesOptions) {
    this.#options = options;
  }

  /** Resolves with the command's result. One that has a write id is applied at most once (S54). */
  submit(body: CommandBody, attempt: WriteAttempt = {}): Promise<CommandResult> {
    const { state, proposals, caller, overload, checked } = this.#options;
    const { writeId, isRepeat } = attempt;
    // An old member would exit on a write id, so none gets into the log before the first session.
    if (writeId !== undefined && state.sessionCount() === 0)
      return this.#submitLater(body, attempt);
    // An alarm may be younger than the first attempt, so for a repeat the log decides.
    const refusal = overload() ?? refusedByAlarms(isRepeat === true ? [] : state.alarms(), body);
    if (refusal !== undefined) return Promise.reject(refusal);
    if (writeId === undefined) return proposals.submit(body, caller && { caller });
    return proposals
      .submit(body, { writeId })
      .then((result) =>
        result.kind === 'repeat' ? checked(originalResult(body, result.outcome, state)) : result,
      );
  }

  /** This member may lag behind the one that opened the session. */
  #submitLater(body: CommandBody, attempt: WriteAttempt): Promise<CommandResult> {
    const { state, catchUp } = this.#options;
    return catchUp().then(() => {
      if (state.sessionCount() > 0) return this.submit(body, attempt);
      throw sessionExpired('this cluster has no sessions');
    });
  }
}
