/** Checks decoded transactions, and narrows their ranges and comparisons to one form each. */
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import type { RangeOrKey } from '../key-range';
import type { Compare, Operation, Txn } from '../kv';
import { STORE_LIMITS } from '../limits';
import type * as proto from './generated/store';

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

function operationFromProto(operation: proto.Operation, depth: number): Operation {
  switch (operation.kind) {
    case 'put':
      return operation;
    case 'deleteRange':
    case 'range':
      return { ...operation, range: rangeFromProto(operation.range) };
    case 'txn':
      return { kind: 'txn', txn: txnFromProto(operation.txn, depth + 1) };
  }
}

function compareFromProto(compare: proto.Compare): Compare {
  const { operator, target, value, leaseId, number } = compare;
  const range = rangeFromProto(compare.range);
  if (target === 'value') return { range, operator, target, value };
  if (target === 'leaseId') return { range, operator, target, leaseId };
  return { range, operator, target, number };
}
