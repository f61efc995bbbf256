/** Maps transactions and their results to the messages of `kv-wire.proto`. */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { Given } from '../../../base/protobuf';
import type { RangeOrKey } from '../../key-range';
import type { Compare, Operation, Txn, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import type * as proto from './generated/kv-wire';

/** Well above the store's own limit, whose error is more useful than a closed connection. */
const TXN_DEPTH_MAX = 2 * STORE_LIMITS.txnDepthMax;

const NUMBER_TARGETS = ['version', 'createRevision', 'modRevision'] as const;

/** The `txn` variant of a oneof. */
type TxnVariant<Message> = Given<Message> & { readonly kind: 'txn' };

/** A transaction as the body of a request or of an operation. */
export function txnToProto(txn: Txn): TxnVariant<proto.Txn> {
  return {
    kind: 'txn',
    compare: txn.compare.map(compareToProto),
    success: txn.success.map(operationToProto),
    failure: txn.failure.map(operationToProto),
  };
}

/** Throws a `RangeError` if the transaction is incomplete or nested too deep. */
export function txnFromProto(txn: proto.Txn, depth = 0): Txn {
  if (depth > TXN_DEPTH_MAX) throw new RangeError('Invalid Txn: nested too deep');
  return {
    compare: txn.compare.map(compareFromProto),
    success: txn.success.map((each) => operationFromProto(each, depth)),
    failure: txn.failure.map((each) => operationFromProto(each, depth)),
  };
}

/** A result as the body of a response or of an operation's result. */
export function txnResultToProto(txn: TxnResult): TxnVariant<proto.TxnResult> {
  const results = txn.results.map((each) => ({
    result: each.kind === 'txn' ? txnResultToProto(each.result) : each,
  }));
  return { kind: 'txn', revision: txn.revision, succeeded: txn.succeeded, results };
}

/** The inverse of {@link txnResultToProto}. */
export function txnResultFromProto(txn: proto.TxnResult): TxnResult {
  const results = txn.results.map(({ result }) =>
    result.kind === 'txn' ? { kind: result.kind, result: txnResultFromProto(result) } : result,
  );
  return { revision: txn.revision, succeeded: txn.succeeded, results };
}

function compareToProto(compare: Compare): Given<proto.Compare> {
  const { operator, target } = compare;
  const range = targetToProto(compare.range);
  if (target === 'value') return { range, operator, value: compare.value };
  if (target === 'leaseId') return { range, operator, leaseId: compare.leaseId };
  return { range, operator, [target]: compare.number };
}

function compareFromProto(compare: proto.Compare): Compare {
  const { operator, value, leaseId } = compare;
  const range = targetFromProto(compare.range);
  if (value !== undefined) return { range, operator, target: 'value', value };
  if (leaseId !== undefined) return { range, operator, target: 'leaseId', leaseId };
  for (const target of NUMBER_TARGETS) {
    const number = compare[target];
    if (number !== undefined) return { range, operator, target, number };
  }
  throw new RangeError('Invalid Compare: operand is missing');
}

function operationToProto(operation: Operation): Given<proto.Operation> {
  if (operation.kind === 'put') return { operation };
  if (operation.kind === 'txn') return { operation: txnToProto(operation.txn) };
  return { operation: { ...operation, range: targetToProto(operation.range) } };
}

function operationFromProto({ operation }: proto.Operation, depth: number): Operation {
  if (operation.kind === 'put') return operation;
  if (operation.kind === 'txn') return { kind: 'txn', txn: txnFromProto(operation, depth + 1) };
  return { ...operation, range: targetFromProto(operation.range) };
}

function targetToProto(target: RangeOrKey): Given<proto.Target> {
  return 'key' in target ? { key: target.key } : { range: target };
}

function targetFromProto(target: proto.Target | undefined): RangeOrKey {
  return target?.range ?? { key: target?.key ?? EMPTY_BYTES };
}
