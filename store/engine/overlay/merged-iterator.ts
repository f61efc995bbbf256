/** An iterator of an engine, with changes from memory merged in. */
import { compareBytes, copyBytes } from '../../../base/encoding/bytes';
import { BytesMap } from '../../../base/encoding/bytes-map';
import type { Change } from '../change-batch';
import type { EngineEntry, EngineIterator, EngineRange, KvEngine } from '../engine';

/** Iterates as if `engine` had got these changes, in this order. */
export function iterateWith(
  engine: KvEngine,
  range: EngineRange,
  changes: Iterable<Change>,
): EngineIterator {
  const { start, end } = range;
  const newest = new BytesMap<Change>();
  for (const change of changes) {
    if (compareBytes(change.key, start) < 0) continue;
    if (end === undefined || compareBytes(change.key, end) < 0) newest.set(change.key, change);
  }
  const iterator = engine.iterate(range);
  return newest.size === 0 ? iterator : new MergedIterator(iterator, newest.values());
}

/** Merges two sorted sequences. For a key in both, the change wins. */
class MergedIterator implements EngineIterator {
  readonly #base: EngineIterator;
  /** In descending order: the next one is the last. */
  readonly #changes: Change[];
  #chunk: readonly EngineEntry[] = [];
  #at = 0;
  #isBaseAtEnd = false;

  /** `changes` has at most one change per key, all within the range of `base`. */
  constructor(base: EngineIterator, changes: readonly Change[]) {
    this.#base = base;
    this.#changes = changes.toSorted((a, b) => compareBytes(b.key, a.key));
  }

  async next(count: number): Promise<readonly EngineEntry[]> {
    for (;;) {
      if (this.#at === this.#chunk.length && !this.#isBaseAtEnd) {
        this.#chunk = await this.#base.next(count);
        this.#at = 0;
        this.#isBaseAtEnd = this.#chunk.length === 0;
      }
      const entries = this.#take(count);
      // A chunk may consist of deleted keys only, and an empty result would mean the end.
      if (entries.length > 0 || this.#isBaseAtEnd) return entries;
    }
  }

  close(): Promise<void> {
    return this.#base.close();
  }

  /** Stops at the end of the chunk, because the base's next key may precede the next change. */
  #take(count: number): EngineEntry[] {
    const entries: EngineEntry[] = [];
    while (entries.length < count) {
      const entry = this.#chunk[this.#at];
      const change = this.#changes.at(-1);
      if (entry !== undefined && (change === undefined || precedes(entry, change))) {
        entries.push(entry);
        this.#at += 1;
        continue;
      }
      if (change === undefined || (entry === undefined && !this.#isBaseAtEnd)) break;
      this.#changes.pop();
      const { key, value } = change;
      if (entry !== undefined && compareBytes(entry.key, key) === 0) this.#at += 1;
      if (value === undefined) continue;
      entries.push({ key: copyBytes(key), value: copyBytes(value) });
    }
    return entries;
  }
}

function precedes(entry: EngineEntry, change: Change): boolean {
  return compareBytes(entry.key, change.key) < 0;
}
