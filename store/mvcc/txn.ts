/**
 * Evaluates a transaction. The state before it determines the path (S22), then all checks run
 * (S20), then the operations run in order and can no longer fail.
 */
import { assert, assertNever } from '../../base/assert';
import { NO_ID } from '../../base/encoding/hex-id';
import { storeError, type StoreError } from '../errors';
import { asRange, type RangeOrKey } from '../key-range';
import type {
  Compare,
  KeyValue,
  Operation,
  OperationResult,
  Revision,
  Txn,
  TxnResult,
} from '../kv';
import type { CurrentRecord } from './current-column';
import { pairPicker } from './selection';
import type { StagedState } from './staged-state';
import { checkTxn } from './txn-check';
import { WriteTxn, type Committed } from './write-txn';

type Put = Extract<Operation, { kind: 'put' }>;

/** A transaction with the path through it decided. */
export interface Decided {
  readonly succeeded: boolean;
  readonly steps: readonly (Exclude<Operation, { kind: 'txn' }> | Decided)[];
}

/** A result with its changes, if any, or a failure that changed nothing. */
export type Evaluated<T> =
  | { readonly result: T; readonly committed: Committed | undefined }
  | { readonly failure: StoreError };

/** Evaluates a transaction on the state and stages its changes. */
export function evaluateTxn(state: StagedState, txn: Txn): Evaluated<TxnResult> {
  const invalid = checkTxn(txn);
  if (invalid !== undefined) return { failure: invalid };
  const decided = decide(state, txn);
  const refused = checkSteps(state, decided);
  if (refused !== undefined) return { failure: refused };
  const write = new WriteTxn(state);
  const nested: { revision: Revision }[] = [];
  const result = run(state, write, decided, nested);
  const committed = write.commit();
  // Nested results also report the final revision of the whole transaction.
  for (const answer of nested) answer.revision = state.revision;
  assert(committed === undefined || committed.revision === state.revision, 'S23');
  return { result, committed };
}

/** The bounds of readable history, as `StagedState` and engine views provide them. */
export interface KnownRevisions {
  readonly revision: Revision;
  readonly compactRevision: Revision;
}

/**
 * The error for a read at an unavailable `revision`; 0 is the latest. The current revision is
 * always readable, even if a compaction under a NOSPACE alarm has discarded all history up to it.
 */
export function checkReadRevision(
  revision: Revision,
  known: KnownRevisions,
): StoreError | undefined {
  if (revision === 0 || revision === known.revision) return undefined;
  if (revision < known.compactRevision) return compactedError(revision, known);
  if (revision > known.revision) return futureError(revision, known);
  return undefined;
}

/** The error for a revision below the compact revision. */
export function compactedError(revision: Revision, known: KnownRevisions): StoreError {
  return storeError(
    'STORE_COMPACTED',
    `Revision ${String(revision)} has been compacted: the oldest available revision ` +
      `is ${String(known.compactRevision)}`,
    { details: detailsOf(known) },
  );
}

/** The error for a revision above the current one. */
export function futureError(revision: Revision, known: KnownRevisions): StoreError {
  return storeError(
    'STORE_FUTURE_REVISION',
    `Revision ${String(revision)} is a future revision: the current revision ` +
      `is ${String(known.revision)}`,
    { details: detailsOf(known) },
  );
}

/** etcd reports these with an error too, so that a client can resume from them. */
function detailsOf({ revision, compactRevision }: KnownRevisions): Record<string, number> {
  return { currentRevision: revision, compactRevision };
}

function checkLease(state: CheckedState, leaseId: string): StoreError | undefined {
  if (leaseId === NO_ID || state.lease(leaseId) !== undefined) return undefined;
  return leaseNotFound(leaseId);
}

/** The error for an unknown lease ID. */
export function leaseNotFound(leaseId: string): StoreError {
  return storeError('STORE_LEASE_NOT_FOUND', `Lease ${leaseId} not found`);
}

function decide(state: StagedState, txn: Txn): Decided {
  const succeeded = txn.compare.every((compare) => holds(state, compare));
  const operations = succeeded ? txn.success : txn.failure;
  const steps = operations.map((operation) =>
    operation.kind === 'txn' ? decide(state, operation.txn) : operation,
  );
  return { succeeded, steps };
}

/** What the checks of a transaction's steps read: each lookup is undefined for an absent item. */
export interface CheckedState extends KnownRevisions {
  lease(leaseId: string): unknown;
  /** Called only for puts with {@link keepsSomething}. */
  current(key: Uint8Array): unknown;
}

/**
 * The error of the first step that the state rejects (S20). Checks come before the first change, so
 * that a transaction never applies in part.
 */
export function checkSteps(state: CheckedState, decided: Decided): StoreError | undefined {
  for (const step of decided.steps) {
    let failure: StoreError | undefined;
    if ('steps' in step) failure = checkSteps(state, step);
    else if (step.kind === 'put') failure = checkPut(state, step);
    else if (step.kind === 'range') failure = checkReadRevision(step.revision, state);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** No other operation of the transaction changes the key (S21), so the prior state decides. */
function checkPut(state: CheckedState, put: Put): StoreError | undefined {
  if (keepsSomething(put) && state.current(put.key) === undefined) {
    return storeError(
      'STORE_KEY_NOT_FOUND',
      `Key "${Buffer.from(put.key).toString()}" not found: ignoreValue and ignoreLease require ` +
        'an existing key',
    );
  }
  return checkLease(state, put.leaseId);
}

/** Whether a put takes its value or lease from the key's present state. */
export function keepsSomething({ ignoreValue, ignoreLease }: Put): boolean {
  return ignoreValue === true || ignoreLease === true;
}

function run(
  state: StagedState,
  write: WriteTxn,
  decided: Decided,
  nested: { revision: Revision }[],
): TxnResult {
  const results = decided.steps.map((step): OperationResult => {
    if ('steps' in step) return { kind: 'txn', result: run(state, write, step, nested) };
    switch (step.kind) {
      case 'put':
        return runPut(state, write, step);
      case 'deleteRange': {
        const records = recordsOf(state, step.range);
        for (const record of records) write.delete(record);
        const previous = step.withPrevious ? records.map(({ keyValue }) => keyValue) : [];
        return { kind: 'deleteRange', deleted: records.length, previous };
      }
      case 'range':
        return readRange(state, step);
      default:
        return assertNever(step);
    }
  });
  const result = { revision: write.revision, succeeded: decided.succeeded, results };
  nested.push(result);
  return result;
}

/** Stages a put that has passed its checks. */
export function runPut(state: StagedState, write: WriteTxn, step: Put): OperationResult {
  let { value, leaseId } = step;
  if (keepsSomething(step)) {
    const present = state.current(step.key)?.keyValue;
    assert(present !== undefined, 'the key was found when the operation was checked (S20)');
    if (step.ignoreValue === true) value = present.value;
    if (step.ignoreLease === true) leaseId = present.leaseId;
  }
  const previous = write.put(step.key, value, leaseId);
  return { kind: 'put', previous: step.withPrevious ? previous?.keyValue : undefined };
}

function readRange(
  state: StagedState,
  step: Extract<Operation, { kind: 'range' }>,
): OperationResult {
  const keyValues =
    step.revision === 0
      ? recordsOf(state, step.range).map(({ keyValue }) => keyValue)
      : state.rangeAt(asRange(step.range), step.revision);
  const count = keyValues.length;
  if (step.countOnly) return { kind: 'range', keyValues: [], more: false, count };
  const picker = pairPicker(step);
  for (const keyValue of keyValues) if (!picker.take(keyValue)) break;
  return { kind: 'range', ...picker.finish(), count };
}

function recordsOf(state: StagedState, range: RangeOrKey): CurrentRecord[] {
  if (!('key' in range)) return state.currentRange(range);
  const record = state.current(range.key);
  return record === undefined ? [] : [record];
}

/** Every key of the range must satisfy the compare. An empty range is one missing key (S24). */
function holds(state: StagedState, compare: Compare): boolean {
  const records = recordsOf(state, compare.range);
  if (records.length === 0) return holdsFor(compare, undefined);
  return records.every(({ keyValue }) => holdsFor(compare, keyValue));
}

/** Whether one pair, or a missing key, satisfies a compare. */
export function holdsFor(compare: Compare, keyValue: KeyValue | undefined): boolean {
  switch (compare.target) {
    case 'value':
      if (keyValue === undefined) return false;
      return matches(compare.operator, Buffer.compare(keyValue.value, compare.value));
    case 'leaseId': {
      const leaseId = keyValue?.leaseId ?? NO_ID;
      const order = leaseId === compare.leaseId ? 0 : leaseId < compare.leaseId ? -1 : 1;
      return matches(compare.operator, order);
    }
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return matches(compare.operator, (keyValue?.[compare.target] ?? 0) - compare.number);
  }
}

function matches(operator: Compare['operator'], order: number): boolean {
  switch (operator) {
    case 'equal':
      return order === 0;
    case 'notEqual':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
  }
}
