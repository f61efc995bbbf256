/** What the session table keeps of a command's result. */
import { storeError, type StoreError } from '../errors';
import type { OperationResult, Revision } from '../kv';
import type { WriteOutcome } from '../mvcc';
import type { CommandResult } from './command';

/** The outcome of a write that was evaluated at `revisionBefore`. */
export function outcomeOf(result: CommandResult, revisionBefore: Revision): WriteOutcome {
  switch (result.kind) {
    case 'txn': {
      const { revision, succeeded, results } = result.result;
      if (!results.every(isPlainPut)) return { kind: 'reevaluate', revision: revisionBefore };
      return { kind: succeeded ? 'successPuts' : 'failurePuts', revision };
    }
    case 'leaseGrant':
      return result;
    case 'failed':
      return { kind: 'failed', revision: result.revision, code: result.error.code };
    case 'repeat':
      return result.outcome;
    default:
      return { kind: 'done', revision: result.revision };
  }
}

/** The error for a write whose outcome the cluster no longer knows. */
export function sessionExpired(why: string): StoreError {
  return storeError('STORE_SESSION_EXPIRED', `Write outcome unknown: ${why}`);
}

function isPlainPut(result: OperationResult): boolean {
  return result.kind === 'put' && result.previous === undefined;
}
