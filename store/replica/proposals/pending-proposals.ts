/** The store's commands between their proposal and their result (store 3.1, S26). */
import { ProposalTracker, type ProposalTrackerOptions } from '../../../raft/service';
import type { CommandBody, CommandOrigin, CommandResult } from '../../command';
import { createError } from './create-error';
import { encodeFencedCommand } from './fenced-command';

/** Options of {@link PendingProposals}. */
export interface PendingProposalsOptions extends Omit<ProposalTrackerOptions, 'createError'> {
  readonly memberId: string;
  /** Rises with each start of the member, so that no request id is used twice. */
  readonly incarnation: number;
}

/** How to offer a command. */
export interface SubmitOptions extends CommandOrigin {
  /** Offered in this term or not at all: for what a leader decides (S40). */
  readonly onlyInTerm?: number;
}

/** All commands of this member on their way. */
export class PendingProposals extends ProposalTracker<CommandResult> {
  readonly #options: PendingProposalsOptions;

  constructor(options: PendingProposalsOptions) {
    super({ ...options, createError });
    this.#options = options;
  }

  /** Replicates a command; resolves with what applying it gave, rejects if it was refused then. */
  submit(body: CommandBody, options: SubmitOptions = {}): Promise<CommandResult> {
    const { memberId, incarnation } = this.#options;
    const encode = (fence: number, counter: number): Uint8Array =>
      encodeFencedCommand(fence, { memberId, incarnation, counter }, body, options);
    const { onlyInTerm, writeId } = options;
    return this.track(encode, { onlyInTerm, isRepeatable: writeId !== undefined });
  }

  /** An entry with request `counter` of this member was applied. */
  applied(counter: number, result: CommandResult): void {
    if (result.kind === 'failed') this.reject(counter, result.error);
    else this.resolve(counter, result);
  }
}
