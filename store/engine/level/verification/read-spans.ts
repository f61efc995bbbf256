/** Which tables LevelDB reads for a span of keys. */
import type { LevelTable } from '../formats/manifest';

/** Inclusive bounds as `bytesId` strings; no `last` means unbounded. */
export interface ReadSpan {
  readonly first: string;
  readonly last: string | undefined;
}

/** The tables of each level in key order. None may be of level 0, whose tables overlap. */
export function inLevels(tables: Iterable<LevelTable>): LevelTable[][] {
  const levels = new Map<number, LevelTable[]>();
  for (const table of [...tables].sort(byKeys)) {
    const level = levels.get(table.level) ?? [];
    level.push(table);
    levels.set(table.level, level);
  }
  return [...levels.values()];
}

/**
 * The tables of one level that a read of the span uses. An iterator also reads the level's next
 * key, which damage can move into the span.
 */
export function tablesRead(level: readonly LevelTable[], span: ReadSpan): readonly LevelTable[] {
  const { first, last } = span;
  const from = firstWhere(level, ({ largest }) => largest >= first);
  const to = last === undefined ? level.length : firstWhere(level, ({ largest }) => largest > last);
  return level.slice(from, to + 1);
}

function byKeys(a: LevelTable, b: LevelTable): number {
  if (a.largest === b.largest) return 0;
  return a.largest < b.largest ? -1 : 1;
}

/** A binary search. The level's length if no table passes. */
function firstWhere(level: readonly LevelTable[], passes: (table: LevelTable) => boolean): number {
  let low = 0;
  let high = level.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (passes(level[middle] as LevelTable)) high = middle;
    else low = middle + 1;
  }
  return low;
}
