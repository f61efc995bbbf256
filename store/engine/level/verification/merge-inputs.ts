/** Which tables LevelDB reads when it is told to merge a range. */
import { bytesId } from '../../../../base/encoding/bytes';
import type { EngineRange } from '../../engine';
import type { LevelTable } from '../formats/manifest';

/**
 * The tables of the range, and those that one of them overlaps in the next level. The flush before
 * the merge may add a table that overlaps all of level 1.
 */
export function mergeInputs(tables: readonly LevelTable[], range: EngineRange): LevelTable[] {
  const start = bytesId(range.start);
  const end = range.end && bytesId(range.end);
  const isInRange = (table: LevelTable): boolean =>
    table.largest >= start && (end === undefined || table.smallest <= end);
  const inRange = tables.filter(isInRange);
  const isBelowOne = ({ level, smallest, largest }: LevelTable): boolean =>
    inRange.some(
      (above) =>
        above.level === level - 1 && above.smallest <= largest && above.largest >= smallest,
    );
  return tables.filter((table) => table.level <= 1 || isInRange(table) || isBelowOne(table));
}
