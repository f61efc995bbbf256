/**
 * Evaluates a transaction: which path is taken is decided on the state before it (S22), then every
 * check is made (S20), then the operations run in order and cannot fail any more.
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
interface Decided {
  readonly succeeded: boolean;
  readonly steps: readonly (Exclude<Operation, { kind: 'txn' }> | Decided)[];
}

/** What evaluating gave: an answer and perhaps changes, or a failure and certainly none. */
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
  // Every answer names the revision that the whole transaction led to.
  for (const answer of nested) answer.revision = state.revision;
  assert(committed === undefined || committed.revision === state.revision, 'S23');
  return { result, committed };
}

/** The revisions that a state knows; a `StagedState` and a view of the engine are such. */
export interface KnownRevisions {
  readonly revision: Revision;
  readonly compactRevision: Revision;
}

/**
 * The failure of a read at `revision`, if it cannot be made; 0 is the latest. The present can
 * always be read, also where a compaction without space has forgotten all up to it.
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

/** `STORE_COMPACTED`. */
export function compactedError(revision: Revision, known: KnownRevisions): StoreError {
  return storeError(
    'STORE_COMPACTED',
    `Revision ${String(revision)} has been compacted: the oldest available revision ` +
      `is ${String(known.compactRevision)}`,
    { details: detailsOf(known) },
  );
}

/** `STORE_FUTURE_REVISION`. */
export function futureError(revision: Revision, known: KnownRevisions): StoreError {
  return storeError(
    'STORE_FUTURE_REVISION',
    `Revision ${String(revision)} is a future revision: the current revision ` +
      `is ${String(known.revision)}`,
    { details: detailsOf(known) },
  );
}

/** etcd has these in the header of a failure too: a client can go on from them. */
function detailsOf({ revision, compactRevision }: KnownRevisions): Record<string, number> {
  return { currentRevision: revision, compactRevision };
}

/** The failure of a put with a lease that does not exist. */
export function checkLease(state: StagedState, leaseId: string): StoreError | undefined {
  if (leaseId === NO_ID || state.lease(leaseId) !== undefined) return undefined;
  return leaseNotFound(leaseId);
}

/** `STORE_LEASE_NOT_FOUND`. */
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

function checkSteps(state: StagedState, decided: Decided): StoreError | undefined {
  for (const step of decided.steps) {
    let failure: StoreError | undefined;
    if ('steps' in step) failure = checkSteps(state, step);
    else if (step.kind === 'put') failure = checkPut(state, step);
    else if (step.kind === 'range') failure = checkReadRevision(step.revision, state);
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** S21: nothing else in the transaction changes the key, so its state before decides. */
function checkPut(state: StagedState, put: Put): StoreError | undefined {
  if (keepsSomething(put) && state.current(put.key) === undefined) {
    return storeError(
      'STORE_KEY_NOT_FOUND',
      `Key "${Buffer.from(put.key).toString()}" not found: ignoreValue and ignoreLease require ` +
        'an existing key',
    );
  }
  return checkLease(state, put.leaseId);
}

function keepsSomething({ ignoreValue, ignoreLease }: Put): boolean {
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

function runPut(state: StagedState, write: WriteTxn, step: Put): OperationResult {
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

/** S24: all keys of the range must satisfy; no key at all counts as one that is missing. */
function holds(state: StagedState, compare: Compare): boolean {
  const records = recordsOf(state, compare.range);
  if (records.length === 0) return holdsFor(compare, undefined);
  return records.every(({ keyValue }) => holdsFor(compare, keyValue));
}

function holdsFor(compare: Compare, keyValue: KeyValue | undefined): boolean {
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
