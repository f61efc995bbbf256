/**
 * Stateless validation of transactions: sizes, and that no key changes twice (S21, S25). It runs
 * before a command is proposed, and again at apply (S20).
 */
import { BytesMap } from '../../base/encoding/bytes-map';
import { isHexId, NO_ID } from '../../base/encoding/hex-id';
import { storeError, type StoreError } from '../errors';
import { asRange, countBelow, isEmptyRange, overlapping, type RangeOrKey } from '../key-range';
import type { KeyRange, Operation, Txn } from '../kv';
import { HIGHEST_LIMITS, STORE_LIMITS } from '../limits';
import { joinRanges } from './txn-needs';

/** The error for an empty or oversized key; undefined if it is valid. */
export function checkKey(key: Uint8Array): StoreError | undefined {
  if (key.length === 0) {
    return storeError('STORE_INVALID', 'Key must not be empty');
  }
  if (key.length > STORE_LIMITS.keyBytesMax) {
    return storeError(
      'STORE_TOO_LARGE',
      `Key too large: more than ${String(STORE_LIMITS.keyBytesMax)} bytes (got ` +
        `${String(key.length)})`,
    );
  }
  return undefined;
}

/** The error for a request over the size limit; undefined if it fits. */
export function checkRequestBytes(
  bytes: number,
  bytesMax: number = STORE_LIMITS.requestBytesMax,
): StoreError | undefined {
  if (bytes <= bytesMax) return undefined;
  return storeError(
    'STORE_TOO_LARGE',
    `Request too large: more than ${String(bytesMax)} bytes (got ${String(bytes)})`,
  );
}

/**
 * The error for a transaction that is invalid in any state; undefined if it is valid. Members may
 * be configured with different limits, so apply must use the default, which is the highest.
 */
export function checkTxn(
  txn: Txn,
  operationsMax: number = HIGHEST_LIMITS.operationsPerTxnMax,
): StoreError | undefined {
  return (
    checkOperations(txn, operationsMax) ??
    checkCompares(txn) ??
    checkWholeBranch(txn.success) ??
    checkWholeBranch(txn.failure)
  );
}

function checkOperations(txn: Txn, operationsMax: number): StoreError | undefined {
  const { txnDepthMax } = STORE_LIMITS;
  const operationsInAllMax = Math.max(STORE_LIMITS.operationsInAllMax, 2 * operationsMax);
  const { inAll, onLongestPath, depth } = countOperations(txn);
  const tooMany = (limit: number, what: string, count: number): StoreError =>
    storeError(
      'STORE_TOO_MANY_OPERATIONS',
      `Transaction has more than ${limit} ${what}: got ${count}`,
    );
  if (onLongestPath > operationsMax) {
    return tooMany(operationsMax, 'operations, nested ones included', onLongestPath);
  }
  if (inAll > operationsInAllMax) {
    return tooMany(operationsInAllMax, 'operations in all its branches', inAll);
  }
  return depth > txnDepthMax ? tooMany(txnDepthMax, 'levels of nesting', depth) : undefined;
}

/** The keys and values of a transaction, both branches: what it costs the log and every member. */
export function txnBytes({ compare, success, failure }: Txn): number {
  let bytes = 0;
  for (const each of compare) {
    bytes += rangeBytes(each.range) + (each.target === 'value' ? each.value.length : 0);
  }
  for (const operations of [success, failure]) {
    for (const operation of operations) {
      if (operation.kind === 'txn') bytes += txnBytes(operation.txn);
      else if (operation.kind === 'put') bytes += operation.key.length + operation.value.length;
      else bytes += rangeBytes(operation.range);
    }
  }
  return bytes;
}

function rangeBytes(range: RangeOrKey): number {
  if ('key' in range) return range.key.length;
  return range.start.length + (range.end?.length ?? 0);
}

/**
 * Counts as etcd does: the length of the longest of the compare, success and failure lists, plus
 * the count of the largest nested transaction.
 */
export function countOperations(
  txn: Txn,
): Readonly<Record<'inAll' | 'compares' | 'onLongestPath' | 'depth', number>> {
  const { compare, success, failure } = txn;
  let inAll = success.length + failure.length;
  let compares = compare.length;
  let longest = 0;
  let depth = 0;
  for (const operations of [success, failure]) {
    for (const operation of operations) {
      if (operation.kind !== 'txn') continue;
      const nested = countOperations(operation.txn);
      inAll += nested.inAll;
      compares += nested.compares;
      longest = Math.max(longest, nested.onLongestPath);
      depth = Math.max(depth, nested.depth + 1);
    }
  }
  const own = Math.max(compare.length, success.length, failure.length);
  return { inAll, compares, onLongestPath: own + longest, depth };
}

function checkCompares(txn: Txn): StoreError | undefined {
  for (const compare of txn.compare) {
    const failure = 'key' in compare.range ? checkKey(compare.range.key) : undefined;
    if (failure !== undefined) return failure;
    if (compare.target === 'leaseId' && !isHexId(compare.leaseId)) {
      return notALease(compare.leaseId);
    }
  }
  return undefined;
}

/** Keys that a branch changes. The lists of ranges are disjoint and in key order. */
class ChangeSet {
  readonly #putKeys = new BytesMap<true>();
  /** Only a delete or a nested transaction needs the puts in order, so they wait here. */
  readonly #unsortedPuts: Uint8Array[] = [];
  readonly #sortedPuts: KeyRange[] = [];
  readonly #deletes: KeyRange[] = [];

  /** Returns false if that is a key's second change. */
  put(key: Uint8Array): boolean {
    if (this.#putKeys.set(key, true)) return false;
    this.#unsortedPuts.push(key);
    return this.#deletes.length === 0 || !hasAny(this.#deletes, asRange({ key }));
  }

  /** Returns false if that changes a key a second time. Deletes may overlap each other. */
  delete(range: KeyRange): boolean {
    include(this.#deletes, range);
    return !hasAny(this.#puts(), range);
  }

  overlaps(other: ChangeSet): boolean {
    const puts = this.#puts();
    return (
      other.#puts().some((key) => hasAny(puts, key) || hasAny(this.#deletes, key)) ||
      other.#deletes.some((range) => hasAny(puts, range))
    );
  }

  add(other: ChangeSet): void {
    for (const { start } of other.#puts()) this.put(start);
    for (const range of other.#deletes) include(this.#deletes, range);
  }

  #puts(): readonly KeyRange[] {
    for (const key of this.#unsortedPuts.splice(0)) include(this.#sortedPuts, asRange({ key }));
    return this.#sortedPuts;
  }
}

function hasAny(ranges: readonly KeyRange[], within: KeyRange): boolean {
  return overlapping(ranges, within).length > 0;
}

/** Adds `range`, merged with those that it overlaps. */
function include(ranges: KeyRange[], range: KeyRange): void {
  if (isEmptyRange(range)) return;
  const { length } = overlapping(ranges, range);
  const below = range.end && countBelow(ranges, range.end, ({ start }) => start);
  const from = (below ?? ranges.length) - length;
  const merged = length === 0 ? [range] : joinRanges([...ranges.slice(from, from + length), range]);
  ranges.splice(from, length, ...merged);
}

/** A branch with one operation has nothing to collide with: most transactions are of that kind. */
function checkWholeBranch(operations: readonly Operation[]): StoreError | undefined {
  const [first] = operations;
  if (first === undefined) return undefined;
  const isAlone = operations.length === 1 && first.kind !== 'txn';
  return isAlone ? checkOperation(first, undefined) : checkBranch(operations, new ChangeSet());
}

/** Checks the operations of one branch and collects what they change. */
function checkBranch(operations: readonly Operation[], changes: ChangeSet): StoreError | undefined {
  for (const operation of operations) {
    const failure = checkOperation(operation, changes);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** `changes` is what the branch changes so far; undefined for the only operation of a branch. */
function checkOperation(
  operation: Operation,
  changes: ChangeSet | undefined,
): StoreError | undefined {
  switch (operation.kind) {
    case 'put': {
      const { key, leaseId } = operation;
      const failure = checkKey(key);
      if (failure !== undefined) return failure;
      if (!isHexId(leaseId)) return notALease(leaseId);
      const contradiction = checkIgnored(operation);
      if (contradiction !== undefined) return contradiction;
      return changes?.put(key) === false ? changedTwice() : undefined;
    }
    case 'deleteRange':
      if ('key' in operation.range) {
        const failure = checkKey(operation.range.key);
        if (failure !== undefined) return failure;
      }
      return changes?.delete(asRange(operation.range)) === false ? changedTwice() : undefined;
    case 'range':
      return 'key' in operation.range ? checkKey(operation.range.key) : undefined;
    case 'txn':
      return checkNested(operation.txn, changes ?? new ChangeSet());
  }
}

function notALease(leaseId: unknown): StoreError {
  const message = `Invalid lease ID: expected 16 lowercase hex digits, got "${String(leaseId)}"`;
  return storeError('STORE_INVALID', message);
}

/** A put must not supply a value or lease that it also asks to keep. */
function checkIgnored(put: Extract<Operation, { kind: 'put' }>): StoreError | undefined {
  if (put.ignoreValue === true && put.value.length > 0) {
    return storeError(
      'STORE_INVALID',
      `A put with ignoreValue must not have a value, got ${String(put.value.length)} bytes`,
    );
  }
  if (put.ignoreLease === true && put.leaseId !== NO_ID) {
    return storeError(
      'STORE_INVALID',
      `A put with ignoreLease must not have a lease, got ${put.leaseId}`,
    );
  }
  return undefined;
}

/** Only one branch of a nested transaction will be taken: they may overlap each other. */
function checkNested(txn: Txn, changes: ChangeSet): StoreError | undefined {
  const failure = checkCompares(txn);
  if (failure !== undefined) return failure;
  const branches = [new ChangeSet(), new ChangeSet()] as const;
  const inside = checkBranch(txn.success, branches[0]) ?? checkBranch(txn.failure, branches[1]);
  if (inside !== undefined) return inside;
  if (branches.some((branch) => changes.overlaps(branch))) return changedTwice();
  for (const branch of branches) changes.add(branch);
  return undefined;
}

function changedTwice(): StoreError {
  return storeError(
    'STORE_INVALID',
    'Duplicate key: a transaction must not change one key more than once',
  );
}
