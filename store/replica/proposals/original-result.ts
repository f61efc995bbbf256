/**
 * Gives a repeated write the result of its first application (S54). Applying it again would
 * duplicate it.
 */
import { hasCode } from '../../../base/error';
import { sessionExpired, type CommandBody, type CommandResult } from '../../command';
import { storeError, type StoreError } from '../../errors';
import type { OperationResult, Revision, Txn, TxnResult } from '../../kv';
import type { WriteOutcome } from '../../mvcc';
import { evaluateTxnAt, type HistoricalState } from '../../state';

const PLAIN_PUT: OperationResult = { kind: 'put', previous: undefined };

/** Resolves or rejects as the first application of `body` did. */
export async function originalResult(
  body: CommandBody,
  outcome: WriteOutcome,
  state: HistoricalState,
): Promise<CommandResult> {
  const { kind, revision } = outcome;
  if (outcome.kind === 'failed') {
    const message = `Write rejected with ${outcome.code} at revision ${revision}, on an earlier attempt`;
    // The reason is not recorded. With this one, the client asks again under a new write id.
    const retry = outcome.code === 'STORE_AUTH_REFUSED' && { reason: 'authRevisionOld' };
    throw storeError(outcome.code, message, {
      details: { currentRevision: revision, compactRevision: state.compactRevision(), ...retry },
    });
  }
  if (body.kind === 'txn' && kind === 'reevaluate') {
    return { kind: 'txn', result: await reevaluate(body.txn, revision, state) };
  }
  if (body.kind === 'txn' && (kind === 'successPuts' || kind === 'failurePuts')) {
    const succeeded = kind === 'successPuts';
    const results = (succeeded ? body.txn.success : body.txn.failure).map(() => PLAIN_PUT);
    return { kind: 'txn', result: { revision, succeeded, results } };
  }
  if (body.kind === 'leaseGrant' && outcome.kind === 'leaseGrant') return outcome;
  if (body.kind === 'compact' && kind === 'done') return { kind: 'compact', revision };
  if (body.kind === 'leaseRevoke' && kind === 'done') {
    return { kind: 'leaseRevoke', revision, deleted: 0 };
  }
  throw storeError(
    'STORE_INVALID',
    'Invalid repeat: the session used its sequence for another write',
  );
}

async function reevaluate(
  txn: Txn,
  revision: Revision,
  state: HistoricalState,
): Promise<TxnResult> {
  try {
    return await evaluateTxnAt(txn, revision, state);
  } catch (error) {
    if (hasCode(error, 'STORE_ANSWER_TOO_LARGE')) throw await tookEffect(txn, revision, state);
    if (!hasCode(error, 'STORE_COMPACTED')) throw error;
    throw sessionExpired(`it was evaluated at revision ${revision}, which has been compacted`);
  }
}

/** Says what the write did, and where its caller can read the result in pages. */
async function tookEffect(
  { compare }: Txn,
  revision: Revision,
  state: HistoricalState,
): Promise<StoreError> {
  const { succeeded } = await reevaluate({ compare, success: [], failure: [] }, revision, state);
  const branch = succeeded ? 'success' : 'failure';
  const message =
    `The transaction took effect with its ${branch} branch, but its result is too large to ` +
    `return. Do not repeat it. Read the values from before it at revision ${revision}`;
  const details = { appliedBranch: branch, previousRevision: revision };
  return storeError('STORE_ANSWER_TOO_LARGE', message, { details });
}
