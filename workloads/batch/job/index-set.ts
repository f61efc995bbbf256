/** Sets of completion indexes. A Job may have two billion, so they are kept as intervals. */

interface Interval {
  readonly first: number;
  readonly last: number;
}

/** An immutable set of indexes, written as `1,3-5,7`. */
export class IndexSet {
  /** Ascending, and neither overlapping nor adjacent. */
  readonly #intervals: readonly Interval[];

  private constructor(intervals: readonly Interval[]) {
    const merged: Interval[] = [];
    for (const next of intervals.toSorted((a, b) => a.first - b.first)) {
      const open = merged.at(-1);
      if (open === undefined || next.first > open.last + 1) merged.push(next);
      else merged[merged.length - 1] = { ...open, last: Math.max(open.last, next.last) };
    }
    this.#intervals = merged;
  }

  /** Drops the indexes from `limit` on, which a Job that was scaled down no longer has. */
  static parse(text: string | undefined, limit: number): IndexSet {
    const parts = text ? text.split(',') : [];
    const intervals = parts.map((part) => {
      const [first = 0, last = first] = part.split('-').map(Number);
      return { first, last: Math.min(last, limit - 1) };
    });
    return new IndexSet(intervals.filter(({ first, last }) => first <= last));
  }

  get size(): number {
    return this.#intervals.reduce((sum, { first, last }) => sum + last - first + 1, 0);
  }

  has(index: number): boolean {
    return this.#intervals.some(({ first, last }) => first <= index && index <= last);
  }

  with(indexes: readonly number[]): IndexSet {
    return this.union(new IndexSet(indexes.map((index) => ({ first: index, last: index }))));
  }

  union(other: IndexSet): IndexSet {
    return new IndexSet([...this.#intervals, ...other.#intervals]);
  }

  /** The number of indexes that are in both sets. */
  overlap(other: IndexSet): number {
    return this.size + other.size - this.union(other).size;
  }

  /** The lowest `count` indexes below `limit` that are not in the set. */
  firstMissing(count: number, limit: number): number[] {
    const missing: number[] = [];
    let index = 0;
    for (const { first, last } of [...this.#intervals, { first: limit, last: limit }]) {
      while (index < Math.min(first, limit) && missing.length < count) missing.push(index++);
      index = last + 1;
    }
    return missing;
  }

  /** Kubernetes writes two neighbours as `1,2`, and three or more as `1-3`. */
  toString(): string {
    return this.#intervals
      .map(({ first, last }) => {
        if (first === last) return String(first);
        return `${first}${last === first + 1 ? ',' : '-'}${last}`;
      })
      .join(',');
  }
}
