/**
 * The history of one key, newest first. Each state names its revision, so a read just before that
 * finds the next older state. Only a deletion has to be searched for in the revision log.
 */
import { keyAfter } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import type { KeyValue, Revision } from '../../../store/index';
import { serviceUnavailable } from '../../machinery/status';
import type { Location } from './catalog';
import { sizeOf, type StoredChange } from './change';
import { consume, retainedRange, stateAt, type RetainedRange } from './revisions';

/** Selects a page. */
export interface HistoryOptions {
  readonly before: number;
  readonly limit: number;
  readonly signal: AbortSignal;
}

/** A page, newest first. */
export interface StoredHistory {
  readonly changes: readonly StoredChange[];
  readonly next: number | undefined;
  readonly compactRevision: number;
}

const PAGE_BYTES_MAX = 4 * 1024 * 1024;

/** The store scans this many revisions in a fraction of a second. */
const QUICK_SCAN_REVISIONS = 5000;

/** Reads a page, and starts over if a compaction overtakes it. */
export async function readHistory(
  location: Location,
  options: HistoryOptions,
): Promise<StoredHistory> {
  for (;;) {
    try {
      return await readPage(location, await retainedRange(location.resource.kv), options);
    } catch (error) {
      if (!hasCode(error, 'STORE_COMPACTED') || options.signal.aborted) throw error;
    }
  }
}

async function readPage(
  location: Location,
  range: RetainedRange,
  { before, limit, signal }: HistoryOptions,
): Promise<StoredHistory> {
  const { compacted } = range;
  const changes: StoredChange[] = [];
  const page = (next?: number): StoredHistory => ({ changes, next, compactRevision: compacted });
  const deletions = new Deletions(location, range, signal);
  let position = Math.min(before - 1, range.current);
  if (position < Math.max(compacted, 1)) return page();
  let current = await stateAt(location, position, signal);
  for (let bytes = 0; ;) {
    let revision = current?.modRevision ?? (await deletions.recent(position));
    if (revision === undefined && !deletions.isComplete) {
      // The first page does not wait for a long scan if it has something to show.
      if (before === Infinity && changes.length > 0) return page(position + 1);
      revision = await deletions.any(position);
    }
    if (revision === undefined) return page();
    if (changes.length >= limit || bytes >= PAGE_BYTES_MAX) return page(position + 1);
    const isOldest = revision <= compacted;
    position = revision - 1;
    const previous = isOldest ? undefined : await stateAt(location, position, signal);
    changes.push({ ...location, type: typeOf(previous, current), revision, previous, current });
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

/** Finds the last deletion of a key up to a revision, with at most two scans in all. */
class Deletions {
  readonly #location: Location;
  readonly #range: RetainedRange;
  readonly #signal: AbortSignal;
  #scannedAfter = Infinity;
  #revisions: number[] = [];

  constructor(location: Location, range: RetainedRange, signal: AbortSignal) {
    this.#location = location;
    this.#range = range;
    this.#signal = signal;
  }

  get isComplete(): boolean {
    return this.#scannedAfter <= this.#range.compacted;
  }

  recent(upTo: number): Promise<number | undefined> {
    const { compacted, current } = this.#range;
    return this.#find(Math.max(compacted, current - QUICK_SCAN_REVISIONS), upTo);
  }

  any(upTo: number): Promise<number | undefined> {
    return this.#find(this.#range.compacted, upTo);
  }

  async #find(after: number, upTo: number): Promise<number | undefined> {
    if (after < this.#scannedAfter && after < upTo) await this.#scan(after);
    this.#scannedAfter = Math.min(this.#scannedAfter, after);
    return this.#revisions.findLast((revision) => revision <= upTo);
  }

  async #scan(after: number): Promise<void> {
    const { resource, path } = this.#location;
    const key = resource.keys.keyOf(path);
    const startRevision = (after + 1) as Revision;
    const options = { startRevision, noPuts: true, noPrevious: true, signal: this.#signal };
    this.#revisions = [];
    await consume(resource.kv.watch({ start: key, end: keyAfter(key) }, options), (batch) => {
      if (batch.kind === 'progress') return batch.revision < this.#range.current;
      for (const { keyValue } of batch.events) this.#revisions.push(keyValue.modRevision);
      return true;
    });
    // An abort ends the watch quietly, and half a scan must not pass for a whole one.
    if (this.#signal.aborted) throw serviceUnavailable('the request was cancelled');
  }
}
