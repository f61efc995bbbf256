/**
 * The integrity check at open. LevelDB may open without an error after losing batches from the
 * middle of its log. That log holds only writes since the last flush, so this checks those for
 * gaps: the journal must be linked from `flushed` to `applied`, and the revision log must be
 * complete and end with the log CRC that `applied` records.
 *
 * A failed check is final: the directory is not repaired in place (S7).
 */
import { mark } from '../../../base/mark';
import { chunksOf, type EngineEntry, type EngineRange, type KvEngine } from '../../engine';
import {
  corrupt,
  decodeJournal,
  decodeRevisionLog,
  journalKey,
  NAMESPACE,
  namespaceBounds,
  revisionBounds,
  type AppliedRecord,
  type FlushedRecord,
  type SweepQueue,
} from '../../mvcc';
import { RevisionLogCheck } from './revision-log-check';

/** Checks what was applied after `flushed`. Throws `STORE_CORRUPT` on a gap or corruption. */
export async function checkIntegrity(
  engine: KvEngine,
  applied: AppliedRecord,
  flushed: FlushedRecord,
  sweeps: SweepQueue,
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
  // After a sweep the log is incomplete. Recomputing its log CRCs finds the gaps instead.
  if (sweeps.staleCrcs === undefined) await checkRevisionLog(engine, applied, flushed);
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
  for await (const { key, value } of entriesOf(engine, { start, end })) {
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

async function checkRevisionLog(
  engine: KvEngine,
  applied: AppliedRecord,
  flushed: FlushedRecord,
): Promise<void> {
  const { location } = engine;
  // Compaction may have removed revisions below the compact revision, but no others.
  const isTrimmed = applied.compactRevision > flushed.revision + 1;
  const first = isTrimmed ? applied.compactRevision : flushed.revision + 1;
  const check = new RevisionLogCheck({
    location,
    first,
    logCrc: isTrimmed ? undefined : flushed.logCrc,
  });
  const bounds = revisionBounds(NAMESPACE.revisionLog, first);
  for await (const { key, value } of entriesOf(engine, bounds)) {
    check.add(decodeRevisionLog(location, key, value));
  }
  check.end(applied);
}

async function* entriesOf(engine: KvEngine, range: EngineRange): AsyncGenerator<EngineEntry> {
  for await (const chunk of chunksOf(engine.iterate(range))) yield* chunk;
}
