/** The results of transactions that are evaluated beside apply, and change nothing. */
import { hasCode } from '../../../base/error';
import { storeError } from '../../errors';
import type { Revision, Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import type { RangeReader } from './range-reader';
import { streamTxn } from './stream-txn';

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
  const evaluate = async (answerBytesMax: number): Promise<TxnResult | undefined> => {
    const streamed = await streamTxn(txn, {
      ranges: state.ranges,
      revision,
      compactRevision: state.compactRevision(),
      // The transaction was not rejected, so its leases existed then.
      lease: () => true,
      answerBytesMax,
    });
    if ('failure' in streamed) throw streamed.failure;
    return streamed.result;
  };
  const result =
    (await evaluate(STORE_LIMITS.listBytesMax)) ??
    (await state.ranges.alone(() => evaluate(ANSWER_BYTES_MAX)));
  if (result !== undefined) return result;
  const message = `Response too large: it exceeds ${ANSWER_BYTES_MAX} bytes`;
  throw storeError('STORE_ANSWER_TOO_LARGE', message);
}
