/** Finds the deletions of a key. That scans the revision log of all keys, so results are kept. */
import { LRUCache } from '../../../base/bundled/lru-cache';
import { bytesId, keyAfter } from '../../../base/encoding/bytes';
import type { Revision } from '../../../store/index';
import { serviceUnavailable } from '../../machinery/status';
import { consume, type StoredKey } from './revisions';

/** The revisions above `after`, up to and including `through`. */
export interface Span {
  readonly after: number;
  readonly through: number;
}

interface Scanned extends Span {
  readonly revisions: readonly number[];
}

const KEYS_MAX = 64;

/** Caches the deletions found per key, so that polling a history scans each revision once. */
export class Deletions {
  readonly #scanned = new LRUCache<string, Scanned>({ max: KEYS_MAX });

  /** The revision of the last deletion within a span, which must not be compacted. */
  async last(stored: StoredKey, span: Span, signal: AbortSignal): Promise<number | undefined> {
    if (span.after >= span.through) return undefined;
    const key = bytesId(stored.key);
    let known = this.#scanned.get(key);
    if (known === undefined || span.after < known.after || span.after > known.through) {
      known = { after: span.after, through: span.after, revisions: [] };
    }
    if (known.through < span.through) {
      const newer = await scanLog(stored, { ...span, after: known.through }, signal);
      known = { ...newer, after: known.after, revisions: known.revisions.concat(newer.revisions) };
      this.#scanned.set(key, known);
    }
    return known.revisions.findLast((each) => each > span.after && each <= span.through);
  }
}

/** Finds a key's deletions in a span, and usually beyond: a watch reports progress at its end. */
async function scanLog({ kv, key }: StoredKey, span: Span, signal: AbortSignal): Promise<Scanned> {
  const startRevision = (span.after + 1) as Revision;
  const options = { startRevision, noPuts: true, noPrevious: true, signal };
  const revisions: number[] = [];
  let through = span.after;
  await consume(kv.watch({ start: key, end: keyAfter(key) }, options), (batch) => {
    if (batch.kind === 'progress') through = batch.revision;
    else for (const { keyValue } of batch.events) revisions.push(keyValue.modRevision);
    return through < span.through;
  });
  if (through < span.through) throw serviceUnavailable('the request was cancelled');
  return { after: span.after, through, revisions };
}
