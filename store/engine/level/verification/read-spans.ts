/** Which tables LevelDB reads for a span of keys. */
import { firstWhere } from '../../../../base/collections/binary-search';
import type { LevelTable } from '../formats/manifest';

/** Inclusive bounds as `bytesId` strings; no `last` means unbounded. */
export interface ReadSpan {
  readonly first: string;
  readonly last: string | undefined;
}

/** The tables of each level in key order. None may be of level 0, whose tables overlap. */
export function inLevels(tables: Iterable<LevelTable>): LevelTable[][] {
  return [...Map.groupBy([...tables].sort(byKeys), ({ level }) => level).values()];
}

/**
 * The tables of one level that a read of the span uses. An iterator also reads the level's next
 * key, which damage can move into the span.
 */
export function tablesRead(level: readonly LevelTable[], span: ReadSpan): readonly LevelTable[] {
  const { first, last } = span;
  const largest = (at: number): string => (level[at] as LevelTable).largest;
  const from = firstWhere(0, level.length, (at) => largest(at) >= first);
  const to = firstWhere(0, level.length, (at) => last !== undefined && largest(at) > last);
  return level.slice(from, to + 1);
}

function byKeys(a: LevelTable, b: LevelTable): number {
  if (a.largest === b.largest) return 0;
  return a.largest < b.largest ? -1 : 1;
}
