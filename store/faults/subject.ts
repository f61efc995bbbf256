/** Describes a request in the terms of `StoreMatch`. */
import { copyBytes } from '../../base/encoding/bytes';
import { asRange } from '../key-range';
import type { KeyRange, Txn } from '../kv';
import type { StoreOperation } from './contract';
import type { SeenCall } from './sighting';
import { stepsOf } from './steps';

/** What matching needs of a request. It refers to no value. */
export interface Subject {
  readonly client: string;
  readonly operation: StoreOperation;
  /** Undefined for a watch or a lease. */
  readonly access: 'read' | 'write' | undefined;
  /** The ranges that it may write come first. */
  readonly ranges: readonly KeyRange[];
}

/** The subject of a client's request. */
export function subjectOf(client: string, call: SeenCall): Subject {
  if (call.kind !== 'keys') {
    const ranges = call.kind === 'watch' ? [copyOf(call.range)] : [];
    return { client, operation: call.kind, access: undefined, ranges };
  }
  const steps = stepsOf(call.txn).map(({ operation }) => operation);
  const writes = steps.filter(({ kind }) => kind !== 'range');
  const named = [
    ...writes,
    ...steps.filter(({ kind }) => kind === 'range'),
    ...comparesOf(call.txn),
  ];
  return {
    client,
    operation: operationOf(call.txn),
    access: writes.length > 0 ? 'write' : 'read',
    ranges: named.map((each) => copyOf(asRange('range' in each ? each.range : { key: each.key }))),
  };
}

/** Whether a request may add data, which a full store rejects. */
export function mayAddData(call: SeenCall): boolean {
  if (call.kind !== 'keys') return call.kind === 'grant';
  return stepsOf(call.txn).some(({ operation }) => operation.kind === 'put');
}

function operationOf({ compare, success, failure }: Txn): StoreOperation {
  const [only] = success;
  if (only === undefined || compare.length + success.length + failure.length > 1) return 'txn';
  if (only.kind === 'range') return 'key' in only.range ? 'get' : 'list';
  return only.kind === 'deleteRange' ? 'delete' : only.kind;
}

function comparesOf({ compare, success, failure }: Txn): Txn['compare'] {
  const nested = [...success, ...failure].filter((each) => each.kind === 'txn');
  return [...compare, ...nested.flatMap(({ txn }) => comparesOf(txn))];
}

/** A key is a view of its request, and would keep the values in memory. */
function copyOf({ start, end }: KeyRange): KeyRange {
  return { start: copyBytes(start), end: end && copyBytes(end) };
}
