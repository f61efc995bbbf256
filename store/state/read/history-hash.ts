/**
 * Hashes the key versions that reads can see, for `HashKV`. It depends on nothing else: not on how
 * far compaction has come, nor on whether the records were applied, received or restored.
 */
import { emptyHash128, hash128 } from '../../../base/encoding/hash128';
import type { Revision } from '../../kv';
import { cutOf, type ChangeCursor } from '../../mvcc';
import { finishScan, scanChanges, scanVisible, withoutCache, type ScanSource } from './change-scan';
import type { ReadView } from './read-view';

/** Not 0: responses omit that value, and clients take it for a missing hash. */
const EMPTY_HASH = 1;

/** What to hash. */
export interface HashedHistory {
  readonly source: ScanSource;
  readonly view: ReadView;
  readonly signal: AbortSignal | undefined;
  /** The last revision that counts. */
  readonly revision: Revision;
}

/** The 32-bit sum over the versions from the view's compact revision to `revision`. */
export async function hashHistory(history: HashedHistory): Promise<number> {
  const { view, revision, signal } = history;
  const { compactRevision, baseRevision } = view;
  const source = withoutCache(history.source);
  let sum = EMPTY_HASH;
  const add = (record: ChangeCursor): true => {
    if (record.kind !== 'put') return true;
    const end = source.index.endOf(record.lendKey(), record.main, record.main) || Infinity;
    // etcd's file lacks a version that ended at the compact revision.
    if (end <= Math.min(compactRevision, view.revision)) return true;
    sum = (sum + hashVersion(record, end > revision ? 0 : end)) | 0;
    return true;
  };
  const checkWanted = (): void => {
    view.checkOpen();
    signal?.throwIfAborted();
  };
  const cut = cutOf({ compactDone: compactRevision, baseRevision });
  await finishScan(scanVisible(source, cut, add), checkWanted);
  const later = { main: cut + 1, sub: 0, through: revision };
  await finishScan(scanChanges(source, later, add), checkWanted);
  return sum >>> 0;
}

const lanes = emptyHash128();
/** Five numbers of up to 16 digits, with spaces between them. */
const text = new Uint8Array(5 * 17);
const DIGITS = Buffer.from('0123456789abcdef');
const SPACE = 0x20;

/**
 * Hashes the key, the value, and the text "create mod version lease end", with the lease in hex.
 * `endRevision` replaced or deleted the version; 0 if it is the latest.
 */
function hashVersion(record: ChangeCursor, endRevision: number): number {
  const { bytes, leaseAt } = record;
  lanes[0] = lanes[1] = lanes[2] = lanes[3] = 0;
  hash128(bytes, lanes, record.keyAt, record.keyEnd);
  hash128(bytes, lanes, record.valueAt, record.end);
  let at = prependNumber(text.length, endRevision);
  for (let i = 7; i >= 0; i--) {
    const byte = leaseAt === 0 ? 0 : (bytes[leaseAt + i] as number);
    text[--at] = DIGITS[byte & 15] as number;
    text[--at] = DIGITS[byte >> 4] as number;
  }
  text[--at] = SPACE;
  at = prependNumber(at, record.version);
  at = prependNumber(at, record.main);
  at = prependNumber(at, record.createRevision);
  hash128(text, lanes, at + 1, text.length);
  return lanes[0];
}

/** Writes a space and a number so that they end at `end`, and returns where they begin. */
function prependNumber(end: number, value: number): number {
  let at = end;
  let rest = value;
  do {
    const tens = Math.floor(rest / 10);
    text[--at] = DIGITS[rest - 10 * tens] as number;
    rest = tens;
  } while (rest > 0);
  text[--at] = SPACE;
  return at;
}
