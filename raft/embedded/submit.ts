/** Proposes one entry, until it is applied or its caller gives up. */
import { raftError } from '../errors';
import type { Demand, ProposalTracker } from '../service';
import { encodeEntry, type ProposalEntry } from './entry-codec';

/** A member's commands are proposed in the order of the program's calls. */
const PROGRAM: Demand = { flow: 'program' };

/**
 * Resolves with the result of applying the entry. If `signal` aborts, it rejects with the signal's
 * reason only if nothing was written: otherwise the caller must learn that the outcome is unknown.
 */
export function submit(
  proposals: ProposalTracker<unknown>,
  { memberId, incarnation, kind, value }: Omit<ProposalEntry, 'fence' | 'counter'>,
  signal?: AbortSignal,
): Promise<unknown> {
  let request = 0;
  const encode = (fence: number, counter: number): Uint8Array => {
    request = counter;
    return encodeEntry({ fence, memberId, incarnation, counter, kind, value });
  };
  const result = proposals.track(encode, { demand: kind === 'command' ? PROGRAM : undefined });
  if (signal === undefined) return result;
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      const cause = signal.reason as Error;
      const message = 'Write outcome unknown: it was aborted after it had been sent';
      const mayApply = proposals.withdraw(request);
      reject(mayApply ? raftError('RAFT_OUTCOME_UNKNOWN', message, { cause }) : cause);
    };
    signal.addEventListener('abort', abort, { once: true });
    // It cannot reject: the caller gets the failure.
    void result.finally(() => signal.removeEventListener('abort', abort)).then(resolve, reject);
  });
}
