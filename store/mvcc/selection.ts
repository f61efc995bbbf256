/**
 * Applies revision bounds, sort order, limit and byte limit to the pairs of a range. Lists and the
 * range reads of transactions both use it.
 *
 * Memory is bounded with or without sorting: a result ends after the pair that reaches `bytesMax`,
 * and sets `more`. A sorted read keeps the leading pairs in a heap, and drops the last one as soon
 * as those before it fill the result.
 */
import { assertNever } from '../../base/assert';
import { copyBytes, EMPTY_BYTES } from '../../base/encoding/bytes';
import { Heap } from '../../base/bundled/heap-js';
import { pairBytes } from '../answer-size';
import type { KeyValue, Selection, SortTarget } from '../kv';
import type { ChangeCursor } from './change-cursor';

/** Receives leading pairs of a result; `offset` counts the pairs before them. */
export type OnPart = (part: {
  readonly offset: number;
  readonly keyValues: readonly KeyValue[];
}) => void;

/**
 * Receives a pair as its record, and is done with it when it returns. Unlike a part, a record is
 * not authorized by itself, so nothing of it may be sent before the list has succeeded.
 */
export type OnRecord = (record: ChangeCursor, offset: number) => void;

/** Small enough to stay in the CPU cache between reading and sending. */
const PART_BYTES = 192 * 1024;

/** The options that select pairs from a range. */
export interface WantedPairs {
  /** 0: all, as far as `bytesMax` allows. */
  readonly limit?: number;
  readonly keysOnly?: boolean;
  /** The result ends after the pair that reaches this size. */
  readonly bytesMax?: number;
  readonly selection?: Selection;
  /** Streams a long result that is in key order. The result then holds only the rest. */
  readonly onPart?: OnPart;
  /** Gets all pairs of a result in key order whose records are read, in place of `onPart`. */
  readonly onRecord?: OnRecord;
}

/** The selected pairs, and whether a limit truncated them. */
export interface PickedPairs {
  readonly keyValues: readonly KeyValue[];
  readonly more: boolean;
  /** How many pairs went to `onPart` or `onRecord`, if any. */
  readonly offset?: number;
}

/** Receives the pairs of a range in key order, and keeps the selected ones. */
export interface PairPicker {
  /** Returns false once no later pair can be selected. */
  take(keyValue: KeyValue): boolean;
  takeRecord(record: ChangeCursor): boolean;
  finish(): PickedPairs;
}

/** Creates a picker, which sorts only if the order is not ascending by key. */
export function pairPicker(wanted: WantedPairs): PairPicker {
  const { sortBy = 'key', order } = wanted.selection ?? {};
  const isInKeyOrder = sortBy === 'key' && order !== 'descending';
  return isInKeyOrder ? new PickerInKeyOrder(wanted) : new SortingPicker(wanted);
}

/**
 * Whether a picker needs the values. One that selects a single pair does not, as for a lock, and
 * the caller then reads that pair's value afterwards.
 */
export function picksByValue({ keysOnly = false, limit, selection }: WantedPairs): boolean {
  if (selection?.sortBy === 'value') return true;
  return !keysOnly && (limit !== 1 || selection === undefined);
}

/** The first `count` pairs of a selection, or all for 0. */
export interface Candidates {
  readonly selection: Selection;
  readonly count: number;
}

/**
 * The pairs that decide a picker's result, if their revisions tell them from the others. One beyond
 * the limit decides `more`.
 */
export function candidatesOf({ limit = 0, selection }: WantedPairs): Candidates | undefined {
  if (selection === undefined) return undefined;
  const { sortBy, order } = selection;
  const isByRevision = sortBy === 'createRevision' || sortBy === 'modRevision';
  const isNarrow = hasBounds(selection) || (isByRevision && order !== undefined && limit > 0);
  return isNarrow ? { selection, count: limit === 0 ? 0 : limit + 1 } : undefined;
}

/** Returns a copy of the pair with an empty value, for `keysOnly`. */
export function withoutValue(keyValue: KeyValue): KeyValue {
  return { ...keyValue, value: EMPTY_BYTES };
}

class PickerInKeyOrder implements PairPicker {
  readonly #wanted: WantedPairs;
  #keyValues: KeyValue[] = [];
  #offset = 0;
  #streamedBytes = 0;
  #bytes = 0;
  #more = false;

  constructor(wanted: WantedPairs) {
    this.#wanted = wanted;
  }

  take(keyValue: KeyValue): boolean {
    const { keysOnly = false, selection } = this.#wanted;
    if (selection !== undefined && !isWithin(keyValue, selection)) return true;
    if (this.#isFull()) return false;
    const pair = keysOnly ? withoutValue(keyValue) : keyValue;
    this.#bytes += pairBytes(pair);
    this.#keyValues.push(pair);
    if (this.#bytes - this.#streamedBytes >= PART_BYTES) this.#streamPart();
    return true;
  }

  takeRecord(record: ChangeCursor): boolean {
    const { selection, onRecord } = this.#wanted;
    if (selection !== undefined && !isWithin(record, selection)) return true;
    if (onRecord === undefined) return this.take(record.pair());
    if (this.#isFull()) return false;
    this.#bytes += record.pairBytes;
    onRecord(record, this.#offset++);
    return true;
  }

  finish(): PickedPairs {
    const picked = { keyValues: this.#keyValues, more: this.#more };
    return this.#offset === 0 ? picked : { ...picked, offset: this.#offset };
  }

  /** Asked when there is another pair. */
  #isFull(): boolean {
    const { limit = 0, bytesMax = Infinity } = this.#wanted;
    const isAtLimit = limit > 0 && this.#offset + this.#keyValues.length >= limit;
    return (this.#more = isAtLimit || this.#bytes >= bytesMax);
  }

  #streamPart(): void {
    const { onPart } = this.#wanted;
    if (onPart === undefined) return;
    onPart({ offset: this.#offset, keyValues: this.#keyValues });
    this.#offset += this.#keyValues.length;
    this.#keyValues = [];
    this.#streamedBytes = this.#bytes;
  }
}

class SortingPicker implements PairPicker {
  readonly #wanted: WantedPairs;
  readonly #compare: (a: KeyValue, b: KeyValue) => number;
  /** The last in the order comes out first. */
  readonly #kept: Heap<KeyValue>;
  /** With `keysOnly`, values are kept only to sort by them. */
  readonly #holdsValues: boolean;
  #bytes = 0;
  #left: number;
  #more = false;

  constructor(wanted: WantedPairs) {
    this.#wanted = wanted;
    const { limit = 0, keysOnly = false, selection = {} } = wanted;
    this.#compare = comparison(selection);
    this.#kept = new Heap((a, b) => this.#compare(b, a));
    this.#holdsValues = !keysOnly || selection.sortBy === 'value';
    // Without order or bounds, etcd reads limit + 1 pairs and sorts only those. Clients can observe
    // that, so keelson does the same.
    const looksAtAll = limit === 0 || selection.order !== undefined || hasBounds(selection);
    this.#left = looksAtAll ? Infinity : limit + 1;
  }

  take(keyValue: KeyValue): boolean {
    const { limit = 0, bytesMax = Infinity, selection = {} } = this.#wanted;
    if (!isWithin(keyValue, selection)) return true;
    const pair = this.#holdsValues ? keyValue : withoutValue(keyValue);
    this.#kept.push(pair);
    this.#bytes += pairBytes(pair);
    for (;;) {
      const last = this.#kept.peek() as KeyValue;
      const isFull = this.#bytes - pairBytes(last) >= bytesMax;
      if (!isFull && (limit === 0 || this.#kept.length <= limit)) break;
      this.#kept.pop();
      this.#bytes -= pairBytes(last);
      this.#more = true;
    }
    this.#left -= 1;
    return this.#left > 0;
  }

  /** The few pairs that stay get their own bytes, or each would hold those of many that do not. */
  takeRecord(record: ChangeCursor): boolean {
    if (!isWithin(record, this.#wanted.selection ?? {})) return true;
    const lent = record.lendPair();
    const isBehindAll = this.#more && this.#compare(lent, this.#kept.peek() as KeyValue) > 0;
    if (isBehindAll) return --this.#left > 0;
    return this.take({ ...lent, key: copyBytes(lent.key), value: copyBytes(lent.value) });
  }

  finish(): PickedPairs {
    const keyValues: KeyValue[] = [];
    for (let last = this.#kept.pop(); last !== undefined; last = this.#kept.pop()) {
      keyValues.push(this.#wanted.keysOnly === true ? withoutValue(last) : last);
    }
    return { keyValues: keyValues.reverse(), more: this.#more };
  }
}

/** A total order, so that all members return the same result. Ties are in key order. */
function comparison({ sortBy = 'key', order }: Selection): (a: KeyValue, b: KeyValue) => number {
  const sign = order === 'descending' ? -1 : 1;
  return (a, b) => sign * compareBy(sortBy, a, b) || Buffer.compare(a.key, b.key);
}

function compareBy(target: SortTarget, a: KeyValue, b: KeyValue): number {
  switch (target) {
    case 'key':
    case 'value':
      return Buffer.compare(a[target], b[target]);
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return a[target] - b[target];
    default:
      return assertNever(target);
  }
}

function hasBounds(selection: Selection): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = selection;
  const bounds = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  return bounds.some((bound) => bound !== undefined && bound !== 0);
}

function isWithin(
  { modRevision, createRevision }: KeyValue | ChangeCursor,
  selection: Selection,
): boolean {
  const { minModRevision = 0, minCreateRevision = 0 } = selection;
  const { maxModRevision = 0, maxCreateRevision = 0 } = selection;
  return (
    modRevision >= minModRevision &&
    createRevision >= minCreateRevision &&
    (maxModRevision === 0 || modRevision <= maxModRevision) &&
    (maxCreateRevision === 0 || createRevision <= maxCreateRevision)
  );
}
