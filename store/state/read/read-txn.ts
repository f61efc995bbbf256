/** The results of transactions that are evaluated beside apply, and change nothing. */
import { runSteps, waitFor } from '../../../base/async/steps';
import { hasCode } from '../../../base/error';
import { storeError } from '../../errors';
import type { Revision, Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { evaluateTxn, type TxnSource, type Verdict } from '../../mvcc';
import { TurnBudget } from './turn-budget';
import type { RangeReader } from './range-reader';

/** No protocol sends a larger response. */
const ANSWER_BYTES_MAX = 256 * 1024 * 1024;

/** The history to read. */
export interface HistoricalState {
  readonly ranges: RangeReader;
  compactRevision(): Revision;
}

/** Evaluates a read-only transaction on the current state, with the same errors as apply. */
export async function readTxn(
  txn: Txn,
  state: HistoricalState & { revision(): Revision },
): Promise<TxnResult> {
  for (;;) {
    const revision = state.revision();
    try {
      return await evaluateTxnAt(txn, revision, state);
    } catch (error) {
      const isOvertaken = revision < Math.min(state.compactRevision(), state.revision());
      if (!isOvertaken || !hasCode(error, 'STORE_COMPACTED')) throw error;
    }
  }
}

/**
 * The result that `txn` had when it was applied to the state at `revision`: evaluation is
 * deterministic. Rejects with `STORE_COMPACTED` if history that it read is gone.
 */
export async function evaluateTxnAt(
  txn: Txn,
  revision: Revision,
  state: HistoricalState,
): Promise<TxnResult> {
  const evaluate = async (bytesMax: number): Promise<TxnResult | undefined> => {
    const verdict = await verdictAt(txn, revision, state, bytesMax);
    if ('failure' in verdict) throw verdict.failure;
    return verdict.result;
  };
  const result =
    (await evaluate(STORE_LIMITS.listBytesMax)) ??
    (await state.ranges.alone(() => evaluate(ANSWER_BYTES_MAX)));
  if (result !== undefined) return result;
  const message = `Response too large: it exceeds ${ANSWER_BYTES_MAX} bytes`;
  throw storeError('STORE_ANSWER_TOO_LARGE', message);
}

/** The verdict on the state at `revision`. Leases have no history, so all of them count as live. */
export async function verdictAt(
  txn: Txn,
  revision: Revision,
  state: HistoricalState,
  resultBytesMax: number,
  ranges: TxnSource['ranges'] = state.ranges,
): Promise<Verdict> {
  const budget = new TurnBudget(state.ranges);
  const source: TxnSource = {
    ranges,
    revision,
    compactRevision: state.compactRevision(),
    get: (key, at, keysOnly) => waitFor(() => budget.get(key, at, keysOnly)),
    hasLease: () => true,
  };
  return runSteps(evaluateTxn(txn, source, resultBytesMax));
}
