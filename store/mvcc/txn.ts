/**
 * Gives a transaction's verdict on the state at one revision: its result and its changes, or its
 * failure. It changes nothing, so a failure leaves no trace (S20), and every comparison sees the
 * state before the transaction (S22). It streams ranges and holds only the result, so it serves
 * applies of every size (S9), read-only transactions, and the result of a repeated write (S54).
 */
import { waitFor, type Steps } from '../../base/async/steps';
import { NO_ID } from '../../base/encoding/hex-id';
import { plainKey } from '../../base/encoding/key-text';
import { pairBytes } from '../answer-size';
import { storeError, type StoreError } from '../errors';
import type { RangeOrKey } from '../key-range';
import type { Compare, CountResult, KeyRange, KeyValue, Operation, OperationResult } from '../kv';
import type { Revision, Txn, TxnResult } from '../kv';
import { holdsFor } from './compare';
import { checkReadRevision, type KnownRevisions } from './read-revision';
import { candidatesOf, pairPicker, picksByValue, type Candidates } from './selection';
import { TxnChanges, writtenPair, type Put, type TxnChange } from './txn-changes';
import { checkTxn } from './txn-check';

type Take = (keyValue: KeyValue) => boolean;

interface Taker {
  readonly take: Take;
  readonly keysOnly: boolean;
  readonly candidates?: Candidates | undefined;
}

/** The state that a transaction is evaluated on. Reads fail if it is compacted meanwhile. */
export interface TxnSource extends KnownRevisions {
  readonly ranges: {
    count(range: KeyRange, revision: Revision): Promise<CountResult>;
    /** Resolves with false if `take` has stopped the walk. It may skip all but `candidates`. */
    walk(
      range: KeyRange,
      revision: Revision,
      take: Take,
      keysOnly?: boolean,
      candidates?: Candidates,
    ): Promise<boolean>;
  };
  /** With `keysOnly`, here and in a walk, a value may be left out. */
  get(key: Uint8Array, revision: Revision, keysOnly?: boolean): Steps<KeyValue | undefined>;
  hasLease(leaseId: string): boolean;
}

/** What a transaction does, in order. `result` is undefined if it is too large. */
export type Verdict =
  | { readonly changes: readonly TxnChange[]; readonly result: TxnResult | undefined }
  | { readonly failure: StoreError };

/** Evaluates `txn`. The result is given up once its pairs exceed `resultBytesMax`. */
export function evaluateTxn(txn: Txn, source: TxnSource, resultBytesMax: number): Steps<Verdict> {
  return new Evaluation(source, resultBytesMax).verdict(txn);
}

/** The error for an unknown lease ID. */
export function leaseNotFound(leaseId: string): StoreError {
  return storeError('STORE_LEASE_NOT_FOUND', `Lease ${leaseId} not found`);
}

function needsKey({ ignoreValue, ignoreLease }: Put): boolean {
  return ignoreValue === true || ignoreLease === true;
}

class Evaluation {
  readonly #source: TxnSource;
  /** The revision of the changes. */
  readonly #main: Revision;
  readonly #changes = new TxnChanges();
  readonly #results: { revision: Revision }[] = [];
  #bytesLeft: number;

  constructor(source: TxnSource, resultBytesMax: number) {
    this.#source = source;
    this.#main = (source.revision + 1) as Revision;
    this.#bytesLeft = resultBytesMax;
  }

  *verdict(txn: Txn): Steps<Verdict> {
    const outcome = checkTxn(txn) ?? (yield* this.#txn(txn));
    if ('code' in outcome) return { failure: outcome };
    const changes = this.#changes.list;
    // Nested results also report the final revision of the whole transaction.
    if (changes.length > 0) for (const each of this.#results) each.revision = this.#main;
    return { changes, result: this.#bytesLeft < 0 ? undefined : outcome.result };
  }

  *#txn(txn: Txn): Steps<Extract<OperationResult, { kind: 'txn' }> | StoreError> {
    const { revision } = this.#source;
    let succeeded = true;
    for (const compare of txn.compare) {
      const { range } = compare;
      succeeded &&=
        'key' in range
          ? holdsFor(
              compare,
              yield* this.#source.get(range.key, revision, compare.target !== 'value'),
            )
          : yield* this.#holdsForAll(compare, range);
    }
    const results: OperationResult[] = [];
    for (const operation of succeeded ? txn.success : txn.failure) {
      // A generator allocates hundreds of bytes, and most puts read nothing.
      const outcome =
        operation.kind === 'put' && !needsKey(operation) && !operation.withPrevious
          ? this.#put(operation, undefined)
          : yield* this.#operation(operation);
      if ('code' in outcome) return outcome;
      results.push(outcome);
    }
    const result = { revision, succeeded, results };
    this.#results.push(result);
    return { kind: 'txn', result };
  }

  #operation(operation: Operation): Steps<OperationResult | StoreError> {
    switch (operation.kind) {
      case 'txn':
        return this.#txn(operation.txn);
      case 'put':
        return this.#readAndPut(operation);
      case 'deleteRange':
        return this.#delete(operation);
      case 'range':
        return this.#range(operation);
    }
  }

  /** Every key of the range must satisfy the compare. An empty range is one missing key (S24). */
  *#holdsForAll(compare: Compare, range: KeyRange): Steps<boolean> {
    const { count, isWhole } = yield* this.#walk(range, this.#source.revision, {
      take: (keyValue) => holdsFor(compare, keyValue),
      keysOnly: compare.target !== 'value',
    });
    return count === 0 ? holdsFor(compare, undefined) : isWhole;
  }

  /** No other operation of the transaction changes the key (S21), so the prior state decides. */
  *#readAndPut(put: Put): Steps<OperationResult | StoreError> {
    const source = this.#source;
    return this.#put(put, yield* source.get(put.key, source.revision, !put.withPrevious));
  }

  #put(put: Put, found: KeyValue | undefined): OperationResult | StoreError {
    const { key, leaseId, withPrevious } = put;
    if (needsKey(put) && found === undefined) {
      return storeError(
        'STORE_KEY_NOT_FOUND',
        `Key "${plainKey(key)}" not found: ignoreValue and ignoreLease require ` +
          'an existing key',
      );
    }
    if (leaseId !== NO_ID && !this.#source.hasLease(leaseId)) return leaseNotFound(leaseId);
    this.#changes.list.push(put);
    return { kind: 'put', previous: withPrevious && this.#fits(found) ? found : undefined };
  }

  *#delete(step: Extract<Operation, { kind: 'deleteRange' }>): Steps<OperationResult> {
    const previous: KeyValue[] = [];
    const take = (keyValue: KeyValue): boolean => {
      previous.push(keyValue);
      return this.#fits(keyValue);
    };
    let deleted = 0;
    for (const range of this.#changes.unchanged(step.range)) {
      const isTaking = step.withPrevious && this.#bytesLeft >= 0;
      const taker = isTaking ? { take, keysOnly: false } : undefined;
      const count = yield* this.#count(range, this.#source.revision, taker);
      if (count > 0) this.#changes.list.push({ kind: 'delete', range, count });
      deleted += count;
    }
    return { kind: 'deleteRange', deleted, previous };
  }

  *#range(step: Extract<Operation, { kind: 'range' }>): Steps<OperationResult | StoreError> {
    const source = this.#source;
    const failure = checkReadRevision(step.revision, source);
    if (failure !== undefined) return failure;
    const isLatest = step.revision === 0;
    const revision = isLatest ? source.revision : step.revision;
    const picker = pairPicker({ ...step, bytesMax: this.#bytesLeft + 1 });
    let isPicking = !step.countOnly && this.#bytesLeft >= 0;
    const pick = (keyValue: KeyValue): boolean => (isPicking = picker.take(keyValue));
    const keysOnly = !picksByValue(step);
    let count = 0;
    for (const part of isLatest ? this.#changes.withPuts(step.range) : [step.range]) {
      if ('kind' in part) {
        if (isPicking) pick(writtenPair(part, yield* source.get(part.key, revision), this.#main));
        count += 1;
      } else
        count += yield* this.#count(
          part,
          revision,
          isPicking ? { take: pick, keysOnly, candidates: candidatesOf(step) } : undefined,
        );
    }
    const picked = { ...picker.finish() };
    const [only] = picked.keyValues;
    if (keysOnly && !step.keysOnly && only !== undefined && only.modRevision !== this.#main) {
      picked.keyValues = [(yield* source.get(only.key, revision)) as KeyValue];
    }
    // Only the size can have ended a result before its limit.
    if (picked.more && picked.keyValues.length !== step.limit) this.#bytesLeft = -1;
    for (const keyValue of picked.keyValues) this.#fits(keyValue);
    return { kind: 'range', ...picked, count };
  }

  /** Adds a pair to the result's size. */
  #fits(keyValue: KeyValue | undefined): boolean {
    this.#bytesLeft -= pairBytes(keyValue);
    return this.#bytesLeft >= 0;
  }

  /** Counts the keys of a range, and passes their pairs on until the taker returns false. */
  *#count(range: RangeOrKey, revision: Revision, taker: Taker | undefined): Steps<number> {
    if ('key' in range) {
      const keyValue = yield* this.#source.get(range.key, revision, taker?.keysOnly ?? true);
      if (keyValue === undefined) return 0;
      taker?.take(keyValue);
      return 1;
    }
    const walked = taker && (yield* this.#walk(range, revision, taker));
    if (walked?.isWhole === true && taker?.candidates === undefined) return walked.count;
    return (yield* waitFor(() => this.#source.ranges.count(range, revision))).count;
  }

  *#walk(range: KeyRange, at: Revision, taker: Taker): Steps<{ count: number; isWhole: boolean }> {
    let count = 0;
    const take: Take = (keyValue) => {
      count += 1;
      return taker.take(keyValue);
    };
    const { keysOnly, candidates } = taker;
    const { ranges } = this.#source;
    const isWhole = yield* waitFor(() => ranges.walk(range, at, take, keysOnly, candidates));
    return { count, isWhole };
  }
}
