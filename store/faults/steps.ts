/** Flattens a transaction into its reads and writes. */
import type { Compare, Operation, OperationResult, Txn, TxnResult } from '../kv';

/** An operation other than a nested transaction. */
export interface Step {
  readonly operation: Exclude<Operation, { readonly kind: 'txn' }>;
  /** The comparisons on the way to it, and how each must have turned out. */
  readonly conditions: readonly { readonly compare: Compare; readonly holds: boolean }[];
  readonly result?: OperationResult | undefined;
}

/** The steps that ran. Without a result, those of all branches. */
export function stepsOf(txn: Txn, result?: TxnResult, above: Step['conditions'] = []): Step[] {
  return (result === undefined ? [true, false] : [result.succeeded]).flatMap((holds) => {
    const conditions = [...above, ...txn.compare.map((compare) => ({ compare, holds }))];
    return (holds ? txn.success : txn.failure).flatMap((operation, i) => {
      const own = result?.results[i];
      if (operation.kind !== 'txn') return { operation, conditions, result: own };
      return stepsOf(operation.txn, own?.kind === 'txn' ? own.result : undefined, conditions);
    });
  });
}

/** Whether a step that ran has changed a key. */
export function hasChanged({ result }: Step): boolean {
  return result?.kind === 'put' || (result?.kind === 'deleteRange' && result.deleted > 0);
}
