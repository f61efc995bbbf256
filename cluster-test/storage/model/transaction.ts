/** Runs one transaction on a copy of the keys. */
import { contains, order, pairsIn, select, type Keys } from './pairs';
import { NO_LEASE, type Compare, type Event, type Operation } from './plain';
import type { OperationResult, Pair, RangeOrKey, Txn } from './plain';

/** Ends a command that changes nothing. Its message is the store's error code. */
export class Rejection extends Error {}

/** The state before a transaction. */
export interface Before {
  readonly revision: number;
  readonly keys: Keys;
  readonly leases: ReadonlySet<string>;
  /** Throws a {@link Rejection} for a revision that cannot be read. */
  readonly keysAt: (revision: number) => Keys;
}

type Change = { readonly put: string } | { readonly range: RangeOrKey };
type TxnResult = Extract<OperationResult, { kind: 'txn' }>['result'];

/** The changes of one revision. */
export class Transaction {
  readonly keys: Map<string, Pair>;
  readonly events: Event[] = [];
  readonly #before: Before;

  constructor(before: Before) {
    this.#before = before;
    this.keys = new Map(before.keys);
  }

  run(txn: Txn): TxnResult {
    changesOf([{ kind: 'txn', txn }]);
    const result = this.#branch(txn);
    return withRevision(result, this.#before.revision + Number(this.events.length > 0));
  }

  delete(previous: Pair): void {
    const { key } = previous;
    const modRevision = this.#before.revision + 1;
    const gone = { key, value: '', createRevision: 0, modRevision, version: 0, leaseId: NO_LEASE };
    this.keys.delete(key);
    this.events.push({ kind: 'delete', keyValue: gone, previous });
  }

  #branch({ compare, success, failure }: Txn): TxnResult {
    const succeeded = compare.every((each) => holds(each, pairsIn(this.#before.keys, each.range)));
    const results = (succeeded ? success : failure).map((each) => this.#operation(each));
    return { revision: 0, succeeded, results };
  }

  #operation(step: Operation): OperationResult {
    switch (step.kind) {
      case 'txn':
        return { kind: 'txn', result: this.#branch(step.txn) };
      case 'put':
        return this.#put(step);
      case 'deleteRange': {
        const pairs = pairsIn(this.keys, step.range);
        for (const pair of pairs) this.delete(pair);
        return { kind: step.kind, deleted: pairs.length, previous: step.withPrevious ? pairs : [] };
      }
      case 'range': {
        const keys = step.revision === 0 ? this.keys : this.#before.keysAt(step.revision);
        const pairs = pairsIn(keys, step.range);
        return { kind: 'range', ...select(step.countOnly ? [] : pairs, step), count: pairs.length };
      }
    }
  }

  #put(step: Extract<Operation, { kind: 'put' }>): OperationResult {
    const { key, ignoreValue = false, ignoreLease = false } = step;
    const previous = this.keys.get(key);
    if ((ignoreValue || ignoreLease) && !previous) throw new Rejection('STORE_KEY_NOT_FOUND');
    if (step.leaseId !== NO_LEASE && !this.#before.leases.has(step.leaseId)) {
      throw new Rejection('STORE_LEASE_NOT_FOUND');
    }
    const modRevision = this.#before.revision + 1;
    const keyValue = {
      key,
      value: ignoreValue && previous ? previous.value : step.value,
      createRevision: previous?.createRevision ?? modRevision,
      modRevision,
      version: (previous?.version ?? 0) + 1,
      leaseId: ignoreLease && previous ? previous.leaseId : step.leaseId,
    };
    this.keys.set(key, keyValue);
    this.events.push({ kind: 'put', keyValue, previous });
    return { kind: 'put', previous: step.withPrevious ? previous : undefined };
  }
}

function holds(compare: Compare, pairs: readonly Pair[]): boolean {
  const matches = (found: string | number, wanted: string | number): boolean => {
    const sign = order(found, wanted);
    const verdicts = { equal: sign === 0, notEqual: sign !== 0, greater: sign > 0, less: sign < 0 };
    return verdicts[compare.operator];
  };
  if (compare.target === 'value') {
    return pairs.length > 0 && pairs.every(({ value }) => matches(value, compare.value));
  }
  const isLease = compare.target === 'leaseId';
  const wanted = isLease ? compare.leaseId : compare.number;
  if (pairs.length === 0) return matches(isLease ? NO_LEASE : 0, wanted);
  return pairs.every((pair) => matches(pair[compare.target], wanted));
}

/** What a branch may change. Rejects a branch that may put a key and change it again. */
function changesOf(operations: readonly Operation[]): Change[] {
  const all: Change[] = [];
  for (const step of operations) {
    const own: Change[] = [];
    if (step.kind === 'put') own.push({ put: step.key });
    if (step.kind === 'deleteRange') own.push({ range: step.range });
    if (step.kind === 'txn')
      own.push(...changesOf(step.txn.success), ...changesOf(step.txn.failure));
    if (own.some((a) => all.some((b) => collides(a, b) || collides(b, a)))) {
      throw new Rejection('STORE_INVALID');
    }
    all.push(...own);
  }
  return all;
}

function collides(a: Change, b: Change): boolean {
  return 'put' in a && ('put' in b ? a.put === b.put : contains(b.range, a.put));
}

function withRevision({ succeeded, results }: TxnResult, revision: number): TxnResult {
  const nested = results.map((each) =>
    each.kind === 'txn' ? { ...each, result: withRevision(each.result, revision) } : each,
  );
  return { revision, succeeded, results: nested };
}
