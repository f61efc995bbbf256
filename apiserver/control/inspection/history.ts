/**
 * The history of one key, newest first. Each state names its revision, so a read just before that
 * finds the next older state. Only a deletion has to be searched for in the revision log.
 */
import { hasCode } from '../../../base/error';
import type { KeyValue } from '../../../store/index';
import { sizeOf, type StoredChange } from './change';
import type { Deletions } from './deletions';
import { retainedRange, stateAt, type RetainedRange, type StoredKey } from './revisions';

/** Selects a page. */
export interface HistoryOptions {
  readonly before: number;
  readonly limit: number;
  readonly deletions: Deletions;
  readonly signal: AbortSignal;
}

type KeyChange = Omit<StoredChange, 'resource' | 'path'>;

/** A page, newest first. */
export interface StoredHistory {
  readonly changes: readonly KeyChange[];
  readonly next: number | undefined;
  readonly compactRevision: number;
}

const ATTEMPTS_MAX = 3;
const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** The store scans this many revisions in a fraction of a second. */
const QUICK_SCAN_REVISIONS = 5000;

/** Reads a page, and starts over if a compaction overtakes it. */
export async function readHistory(
  stored: StoredKey,
  options: HistoryOptions,
): Promise<StoredHistory> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readPage(stored, await retainedRange(stored.kv, stored.key), options);
    } catch (error) {
      if (!hasCode(error, 'STORE_COMPACTED') || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

async function readPage(
  stored: StoredKey,
  range: RetainedRange,
  { before, limit, deletions, signal }: HistoryOptions,
): Promise<StoredHistory> {
  const { compacted } = range;
  const changes: KeyChange[] = [];
  const page = (next?: number): StoredHistory => ({ changes, next, compactRevision: compacted });
  const recent = Math.max(compacted, range.current - QUICK_SCAN_REVISIONS);
  let position = Math.min(before - 1, range.current);
  if (position < Math.max(compacted, 1)) return page();
  const deletedAfter = (after: number): Promise<number | undefined> =>
    deletions.last(stored, { after, through: position }, signal);
  let current = await stateAt(stored, position, signal);
  for (let bytes = 0; ;) {
    let revision = current?.modRevision ?? (await deletedAfter(recent));
    if (revision === undefined && recent > compacted) {
      // The first page does not wait for a long scan if it has something to show.
      if (before === Infinity && changes.length > 0) return page(position + 1);
      revision = await deletedAfter(compacted);
    }
    if (revision === undefined) return page();
    if (changes.length >= limit || bytes >= PAGE_BYTES_MAX) return page(position + 1);
    const isOldest = revision <= compacted;
    position = revision - 1;
    const previous = isOldest ? undefined : await stateAt(stored, position, signal);
    changes.push({ type: typeOf(previous, current), revision, previous, current });
    if (isOldest) return page();
    bytes += sizeOf({ previous, current });
    current = previous;
  }
}

function typeOf(previous?: KeyValue, current?: KeyValue): StoredChange['type'] {
  if (current === undefined) return 'DELETED';
  if (previous !== undefined) return 'MODIFIED';
  return current.version === 1 ? 'ADDED' : 'BASELINE';
}
