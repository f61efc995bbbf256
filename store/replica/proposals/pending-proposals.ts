/** Tracks the store's commands from proposal to result (S26). */
import {
  ProposalTracker,
  type Demand,
  type ProposalTrackerOptions,
  type ServiceErrors,
} from '../../../raft/service';
import type { CommandBody, CommandOrigin, CommandResult } from '../../command';
import { STORE_LIMITS } from '../../limits';
import { createError, toStoreError } from './create-error';
import { encodeFencedCommand } from './fenced-command';

export interface PendingProposalsOptions extends Omit<ProposalTrackerOptions, keyof ServiceErrors> {
  readonly memberId: string;
  /** Increases with each start of the member, so that no request ID is used twice. */
  readonly incarnation: number;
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

  /** An entry with request `counter` of this member was applied. */
  applied(counter: number, result: CommandResult): void {
    if (result.kind === 'failed') this.reject(counter, result.error);
    else this.resolve(counter, result);
  }
}
