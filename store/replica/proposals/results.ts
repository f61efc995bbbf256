/** Turns the result of a command into that of the store's call. */
import { assert } from '../../../base/assert';
import { optimisticResult, type CommandResult } from '../../command';
import type { OptimisticResult, Txn, TxnResult } from '../../kv';
import type { Traced } from '../../load/request-trace';

/** Passes a transaction's result through its trace. */
export function counted(txn: Txn, { trace }: Traced, result: TxnResult): TxnResult {
  trace?.evaluated(txn, result);
  return result;
}

/** The result of a compare-and-swap. */
export function toOptimisticResult(result: CommandResult): OptimisticResult {
  return optimisticResult(pick(result, 'txn').result);
}

/** The result of the kind that its command gives. */
export function pick<Kind extends CommandResult['kind']>(
  result: CommandResult,
  kind: Kind,
): Extract<CommandResult, { readonly kind: Kind }> {
  assert(result.kind === kind, 'a command gives a result of its kind', { kind: result.kind });
  return result as Extract<CommandResult, { readonly kind: Kind }>;
}
