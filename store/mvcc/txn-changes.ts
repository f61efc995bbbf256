/** The changes of a transaction so far, which its later operations see (S22). */
import { asRange, countBelow, subtractRanges, type RangeOrKey } from '../key-range';
import type { KeyRange, KeyValue, Operation, Revision } from '../kv';

export type Put = Extract<Operation, { readonly kind: 'put' }>;

/** A put, or the deletion of all keys of a range that no earlier change has touched. */
export type TxnChange =
  Put | { readonly kind: 'delete'; readonly range: RangeOrKey; readonly count: number };

/** The pair that a put at revision `main` makes of `previous`. */
export function writtenPair(put: Put, previous: KeyValue | undefined, main: Revision): KeyValue {
  return {
    key: put.key,
    value: put.ignoreValue === true && previous !== undefined ? previous.value : put.value,
    createRevision: previous?.createRevision ?? main,
    modRevision: main,
    version: (previous?.version ?? 0) + 1,
    leaseId: put.ignoreLease === true && previous !== undefined ? previous.leaseId : put.leaseId,
  };
}

/** Changes never overlap (S21). */
export class TxnChanges {
  /** In the order of the operations. */
  readonly list: TxnChange[] = [];
  /** Leading changes of the list, in key order. Most transactions never need it. */
  readonly #sorted: (KeyRange & { readonly change: TxnChange })[] = [];

  /** The parts of a range that no change has touched. */
  unchanged(range: RangeOrKey): RangeOrKey[] {
    for (const change of this.list.slice(this.#sorted.length)) {
      const { start, end } = asRange(change.kind === 'put' ? change : change.range);
      this.#sorted.splice(this.#countBelow(start), 0, { start, end, change });
    }
    const parts = subtractRanges(asRange(range), this.#sorted);
    return 'key' in range && parts.length > 0 ? [{ key: range.key }] : parts;
  }

  /** The unchanged parts of a range and the puts between them, in key order. */
  withPuts(range: RangeOrKey): (RangeOrKey | Put)[] {
    const parts: (RangeOrKey | Put)[] = this.unchanged(range);
    const { start, end } = asRange(range);
    const within = this.#sorted.slice(this.#countBelow(start), end && this.#countBelow(end));
    for (const { change } of within) if (change.kind === 'put') parts.push(change);
    return parts.sort((a, b) => Buffer.compare(asRange(a).start, asRange(b).start));
  }

  #countBelow(key: Uint8Array): number {
    return countBelow(this.#sorted, key, ({ start }) => start);
  }
}
