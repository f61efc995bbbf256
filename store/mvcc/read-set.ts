/**
 * Which ranges a command reads: fetched from the engine before the command is evaluated, so that
 * evaluation never waits (style: async, rule 2). Single keys at the latest revision are not listed;
 * they are looked up at once during evaluation.
 */
import { keyAfter } from '../../base/encoding/bytes';
import { asRange } from '../key-range';
import type { KeyRange, KeyValue, Operation, Revision, Txn } from '../kv';
import type { CurrentRecord } from './current-column';

/** A range that must be fetched. */
export interface RangeNeed {
  readonly range: KeyRange;
  /** 0: the records of the current column. Else what the keys were at this revision. */
  readonly revision: Revision;
}

/** Fetched ranges that do not overlap, in key order, each with what it holds. */
class Spans<Item> {
  readonly #keyOf: (item: Item) => Uint8Array;
  readonly #spans: { readonly range: KeyRange; readonly items: readonly Item[] }[] = [];

  constructor(keyOf: (item: Item) => Uint8Array) {
    this.#keyOf = keyOf;
  }

  add(range: KeyRange, items: readonly Item[]): void {
    this.#spans.push({ range, items });
  }

  /** What a range holds, which may be a part of one that was fetched; undefined if none was. */
  of(range: KeyRange): readonly Item[] | undefined {
    if (isEmptyRange(range)) return [];
    const span = this.#spans[countBelow(this.#spans, keyAfter(range.start), startOf) - 1];
    if (span === undefined || !reaches(span.range, range.end)) return undefined;
    const { items } = span;
    const end = range.end && countBelow(items, range.end, this.#keyOf);
    return items.slice(countBelow(items, range.start, this.#keyOf), end);
  }
}

/** What was fetched, each kind in the order of {@link joinRanges}. */
export class ReadSet {
  readonly #current = new Spans<CurrentRecord>(({ keyValue }) => keyValue.key);
  readonly #past = new Map<Revision, Spans<KeyValue>>();
  readonly #attached = new Map<string, readonly Uint8Array[]>();

  addCurrent(range: KeyRange, records: readonly CurrentRecord[]): void {
    this.#current.add(range, records);
  }

  addPast(range: KeyRange, revision: Revision, keyValues: readonly KeyValue[]): void {
    const spans = this.#past.get(revision) ?? new Spans<KeyValue>(({ key }) => key);
    this.#past.set(revision, spans);
    spans.add(range, keyValues);
  }

  addAttached(leaseId: string, keys: readonly Uint8Array[]): void {
    this.#attached.set(leaseId, keys);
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
  attached(leaseId: string): readonly Uint8Array[] {
    return this.#attached.get(leaseId) ?? [];
  }
}

/**
 * The same keys in ranges that do not overlap, in key order. A transaction may name the whole key
 * space in each of its operations, and no member would survive to hold it so many times.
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

function isEmptyRange({ start, end }: KeyRange): boolean {
  return end !== undefined && Buffer.compare(start, end) >= 0;
}

function startOf({ range }: { readonly range: KeyRange }): Uint8Array {
  return range.start;
}

/** Whether a range goes on up to `end`. */
function reaches(range: KeyRange, end: Uint8Array | undefined): boolean {
  return range.end === undefined || (end !== undefined && Buffer.compare(end, range.end) <= 0);
}

/** How many of `items`, which are in key order, lie below `key`. */
export function countBelow<Item>(
  items: readonly Item[],
  key: Uint8Array,
  keyOf: (item: Item) => Uint8Array,
): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (Buffer.compare(keyOf(items[middle] as Item), key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Whether a key is in a range. */
export function isInRange(key: Uint8Array, range: KeyRange): boolean {
  if (Buffer.compare(key, range.start) < 0) return false;
  return range.end === undefined || Buffer.compare(key, range.end) < 0;
}

/** Whether a transaction changes nothing, whichever path it takes. */
export function isReadOnly({ success, failure }: Txn): boolean {
  return success.every(isRead) && failure.every(isRead);
}

function isRead(operation: Operation): boolean {
  return operation.kind === 'txn' ? isReadOnly(operation.txn) : operation.kind === 'range';
}

/** The ranges of both branches of a transaction: which one is taken is decided later. */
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
