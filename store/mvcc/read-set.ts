/**
 * The ranges that a command reads. They are fetched from the engine before evaluation, so that
 * evaluation is synchronous. Single keys at the latest revision need not be listed, because
 * evaluation can look them up synchronously.
 */
import { keyAfter } from '../../base/encoding/bytes';
import { asRange, countBelow, isEmptyRange } from '../key-range';
import type { KeyRange, KeyValue, Operation, Revision, Txn } from '../kv';
import type { CurrentRecord } from './current-column';

/** A range that must be fetched. */
export interface RangeNeed {
  readonly range: KeyRange;
  /** The revision to read at; 0 for the current column. */
  readonly revision: Revision;
}

/** Disjoint fetched ranges in key order, each with its contents. */
class Spans<Item> {
  readonly #keyOf: (item: Item) => Uint8Array;
  readonly #spans: { readonly range: KeyRange; readonly items: readonly Item[] }[] = [];

  constructor(keyOf: (item: Item) => Uint8Array) {
    this.#keyOf = keyOf;
  }

  add(range: KeyRange, items: readonly Item[]): void {
    this.#spans.push({ range, items });
  }

  /** The contents of a range that lies within a fetched one; undefined for any other. */
  of(range: KeyRange): readonly Item[] | undefined {
    if (isEmptyRange(range)) return [];
    const span = this.#spans[countBelow(this.#spans, keyAfter(range.start), startOf) - 1];
    if (span === undefined || !reaches(span.range, range.end)) return undefined;
    const { items } = span;
    const end = range.end && countBelow(items, range.end, this.#keyOf);
    return items.slice(countBelow(items, range.start, this.#keyOf), end);
  }
}

/** The ranges fetched for a batch. Add them in the order that {@link joinRanges} returns. */
export class ReadSet {
  readonly #current = new Spans<CurrentRecord>(({ keyValue }) => keyValue.key);
  readonly #past = new Map<Revision, Spans<KeyValue>>();
  readonly #attached = new Map<string, readonly CurrentRecord[]>();
  /** By `bytesId`; undefined for a key that does not exist. */
  readonly keys = new Map<string, CurrentRecord | undefined>();

  addCurrent(range: KeyRange, records: readonly CurrentRecord[]): void {
    this.#current.add(range, records);
  }

  addPast(range: KeyRange, revision: Revision, keyValues: readonly KeyValue[]): void {
    const spans = this.#past.get(revision) ?? new Spans<KeyValue>(({ key }) => key);
    this.#past.set(revision, spans);
    spans.add(range, keyValues);
  }

  addAttached(leaseId: string, records: readonly CurrentRecord[]): void {
    this.#attached.set(leaseId, records);
  }

  /** Records of the current column before this batch; undefined if they were not fetched. */
  current(range: KeyRange): readonly CurrentRecord[] | undefined {
    return this.#current.of(range);
  }

  /** The range at a revision before this batch; undefined if it was not fetched. */
  past(range: KeyRange, revision: Revision): readonly KeyValue[] | undefined {
    return isEmptyRange(range) ? [] : this.#past.get(revision)?.of(range);
  }

  /** Keys attached to a lease before this batch. */
  attached(leaseId: string): readonly CurrentRecord[] {
    return this.#attached.get(leaseId) ?? [];
  }
}

/**
 * Merges ranges into disjoint ones in key order. Every operation of a transaction may address the
 * whole keyspace, and fetching it once per operation would exhaust every member's memory.
 */
export function joinRanges(ranges: readonly KeyRange[]): readonly KeyRange[] {
  const joined: KeyRange[] = [];
  const sorted = ranges.filter((range) => !isEmptyRange(range));
  sorted.sort((a, b) => Buffer.compare(a.start, b.start));
  for (const range of sorted) {
    const last = joined.at(-1);
    const isApart = last?.end !== undefined && Buffer.compare(last.end, range.start) < 0;
    if (last === undefined || isApart) joined.push(range);
    else if (!reaches(last, range.end)) joined.splice(-1, 1, { start: last.start, end: range.end });
  }
  return joined;
}

function startOf({ range }: { readonly range: KeyRange }): Uint8Array {
  return range.start;
}

/** Whether a range extends at least to `end`. */
function reaches(range: KeyRange, end: Uint8Array | undefined): boolean {
  return range.end === undefined || (end !== undefined && Buffer.compare(end, range.end) <= 0);
}

/** Whether a transaction changes nothing, whichever path it takes. */
export function isReadOnly({ success, failure }: Txn): boolean {
  return success.every(isRead) && failure.every(isRead);
}

function isRead(operation: Operation): boolean {
  return operation.kind === 'txn' ? isReadOnly(operation.txn) : operation.kind === 'range';
}

/** Reports the ranges of both branches, because the branch is chosen only after the fetch. */
export function needsOfTxn(txn: Txn, add: (need: RangeNeed) => void): void {
  for (const { range } of txn.compare) {
    if (!('key' in range)) add({ range, revision: 0 as Revision });
  }
  for (const operation of txn.success) needsOfOperation(operation, add);
  for (const operation of txn.failure) needsOfOperation(operation, add);
}

function needsOfOperation(operation: Operation, add: (need: RangeNeed) => void): void {
  if (operation.kind === 'txn') needsOfTxn(operation.txn, add);
  else if (operation.kind === 'range') {
    const { range, revision } = operation;
    if (revision !== 0) add({ range: asRange(range), revision });
    else if (!('key' in range)) add({ range, revision });
  } else if (operation.kind === 'deleteRange' && !('key' in operation.range)) {
    add({ range: operation.range, revision: 0 as Revision });
  }
}
