/** Maps transactions to the messages of `store.proto`. */
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import type { Given } from '../../base/protobuf';
import type { RangeOrKey } from '../key-range';
import type { Compare, Operation, Txn } from '../kv';
import { STORE_LIMITS } from '../limits';
import type * as proto from './generated/store';

/** A transaction as the body of a command or of an operation. */
export function txnToProto(txn: Txn): Given<proto.Txn> & { readonly kind: 'txn' } {
  return {
    kind: 'txn',
    compare: txn.compare,
    success: txn.success.map(operationToProto),
    failure: txn.failure.map(operationToProto),
  };
}

function operationToProto(operation: Operation): Given<proto.Operation> {
  return { operation: operation.kind === 'txn' ? txnToProto(operation.txn) : operation };
}

/** Throws a `RangeError` if the transaction is nested too deep. */
export function txnFromProto(txn: proto.Txn, depth = 0): Txn {
  if (depth > STORE_LIMITS.txnDepthMax) throw new RangeError('Invalid Txn: nested too deep');
  return {
    compare: txn.compare.map(compareFromProto),
    success: txn.success.map((each) => operationFromProto(each, depth)),
    failure: txn.failure.map((each) => operationFromProto(each, depth)),
  };
}

/** One key, or a range of keys. */
export function rangeFromProto({ key, start = EMPTY_BYTES, end }: proto.Range): RangeOrKey {
  return key === undefined ? { start, end } : { key };
}

function operationFromProto({ operation }: proto.Operation, depth: number): Operation {
  switch (operation.kind) {
    case 'put':
      return operation;
    case 'deleteRange':
    case 'range':
      return { ...operation, range: rangeFromProto(operation.range) };
    case 'txn':
      return { kind: 'txn', txn: txnFromProto(operation, depth + 1) };
  }
}

function compareFromProto(compare: proto.Compare): Compare {
  const { operator, target, value, leaseId, number } = compare;
  const range = rangeFromProto(compare.range);
  if (target === 'value') return { range, operator, target, value };
  if (target === 'leaseId') return { range, operator, target, leaseId };
  return { range, operator, target, number };
}
