/**
 * The integrity check at open. LevelDB may open without an error after losing batches from the
 * middle of its log. That log holds only writes since the last flush, so this checks those for
 * gaps: the journal must be linked from `flushed` to `applied`.
 *
 * A failed check is final: the directory is not repaired in place (S7).
 */
import { mark } from '../../../base/mark';
import { recordsOf, type KvEngine } from '../../engine';
import {
  corrupt,
  decodeJournal,
  journalKey,
  NAMESPACE,
  namespaceBounds,
  type AppliedRecord,
  type FlushedRecord,
} from '../../mvcc';

/** Checks what was applied after `flushed`. Throws `STORE_CORRUPT` on a gap or corruption. */
export async function checkIntegrity(
  engine: KvEngine,
  applied: AppliedRecord,
  flushed: FlushedRecord,
): Promise<void> {
  const { location } = engine;
  if (applied.index < flushed.index || applied.revision < flushed.revision) {
    throw corrupt(
      location,
      `it is at applied index ${String(applied.index)} and revision ` +
        `${String(applied.revision)}, but index ${String(flushed.index)} and revision ` +
        `${String(flushed.revision)} were already durable`,
    );
  }
  await checkJournal(engine, applied, flushed);
}

async function checkJournal(
  engine: KvEngine,
  applied: AppliedRecord,
  flushed: FlushedRecord,
): Promise<void> {
  const { location } = engine;
  checkLastFlush(engine, flushed);
  const start = journalKey(flushed.index + 1);
  const { end } = namespaceBounds(NAMESPACE.journal);
  let lastIndex = flushed.index;
  let { link } = flushed;
  for await (const { key, value } of recordsOf(engine, { start, end })) {
    const record = decodeJournal(location, key, value);
    if (record.firstIndex !== lastIndex + 1) {
      const gap = `${String(lastIndex + 1)} to ${String(record.firstIndex - 1)}`;
      mark('engine gap found at open');
      throw corrupt(location, `the journal is missing entries ${gap}`);
    }
    if (record.previousLink !== link) {
      throw corrupt(location, `the journal chain is broken at record ${String(record.lastIndex)}`);
    }
    lastIndex = record.lastIndex;
    link = record.link;
  }
  if (lastIndex !== applied.index || link !== applied.link) {
    const found = `the journal ends at entry ${String(lastIndex)}`;
    throw corrupt(location, `${found}, the applied index is ${String(applied.index)}`);
  }
}

/**
 * LevelDB silently drops its newest table file if a flipped bit truncates the manifest, and older
 * tables then show stale values. A flush's last journal record is in the table that it wrote, so
 * that record's presence rules this out.
 */
function checkLastFlush(engine: KvEngine, { index, link }: FlushedRecord): void {
  if (index === 0) return;
  const key = journalKey(index);
  const value = engine.getSync(key);
  if (value !== undefined && decodeJournal(engine.location, key, value).link === link) return;
  mark('engine gap found at open');
  throw corrupt(engine.location, `durable data up to entry ${String(index)} is missing`);
}
