/**
 * Reads a whole range, as etcd does. The store truncates a list at a few megabytes, so further
 * pages are read at the same revision. A sorted result that spans pages is sorted here. A long
 * one in key order is encoded while it is read.
 */
import { keyAfter } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import { txnAnswerBytes } from '../../answer-size';
import type { KeyRange, KeyValue, ListOptions, ListResult, Revision, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { pairPicker, type OnPart } from '../../mvcc';
import { GrpcError, type Call } from '../grpc';
import type { HeldMemory } from '../held-memory';
import { FoundPairs } from './found-pairs';
import type { RangeOperation } from './kv-requests';
import type { EncodedPairs } from '../proto';
import { refusal } from '../refusals';
import type { UserStore } from '../../wire';

/** Clients set no limit, but a replica must bound the memory of one response. */
const ANSWER_BYTES_MAX = 256 * 1024 * 1024;
/** Attempts at a read that compactions keep overtaking. */
const ATTEMPTS_MAX = 5;

/** A range as it was at one revision. */
export interface RangeAnswer {
  /** The store's current revision. */
  readonly revision: Revision;
  /** Empty if they are `encoded`. */
  readonly keyValues: readonly KeyValue[];
  readonly encoded?: EncodedRange;
  readonly more: boolean;
  /** All keys of the range, whatever the limit. */
  readonly count: number;
}

/** The pairs of a long result. */
export interface EncodedRange extends Pick<FoundPairs, 'bytes' | 'newestRevision'> {
  readonly pairs: EncodedPairs;
}

/** What one list of the store returned. */
export interface Page extends Pick<ListResult, 'revision' | 'more' | 'count'> {
  readonly pairs: FoundPairs;
}

/** How the pages of a range are read. */
export interface PageOptions {
  readonly serializable: boolean;
  /** Encodes the parts of a long page as they arrive. */
  readonly encodes?: boolean;
}

/** The store to read from, and the memory budget to charge. */
export interface RangeSource {
  readonly store: UserStore;
  /** Resolves when this member has applied all writes that completed before the call. */
  readonly catchUp: () => Promise<unknown>;
  readonly memory: HeldMemory;
  /** Its signal cancels queued reads. */
  readonly call: Pick<Call<never>, 'signal'>;
}

/** Reads the whole result of a range operation, across as many pages as it takes. */
export function readRange(
  source: RangeSource,
  operation: RangeOperation,
  serializable: boolean,
): Promise<RangeAnswer> {
  const { range, revision, countOnly, keysOnly, selection } = operation;
  const isGet = 'key' in range && !countOnly && !keysOnly && selection === undefined;
  if (!isGet) return readList(source, operation, serializable);
  return source.store.get(range.key, { revision, serializable }).then((found) => {
    if (source.memory.isFull) throw refusal('tooManyRequests');
    const keyValues = found.keyValue === undefined ? [] : [found.keyValue];
    return { revision: found.revision, keyValues, more: false, count: keyValues.length };
  });
}

async function readList(
  source: RangeSource,
  operation: RangeOperation,
  serializable: boolean,
): Promise<RangeAnswer> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await readOnce(source, operation, serializable);
    } catch (error) {
      // The first page's revision is not pinned, so it may be compacted mid-read. A read of the
      // latest revision can start over.
      const mayRepeat = operation.revision === 0 && attempt < ATTEMPTS_MAX;
      if (!mayRepeat || !hasCode(error, 'STORE_COMPACTED')) throw error;
    }
  }
}

async function readOnce(
  source: RangeSource,
  operation: RangeOperation,
  serializable: boolean,
): Promise<RangeAnswer> {
  const { range, revision, countOnly, selection } = operation;
  if (countOnly) {
    const counted = await source.store.count(asRange(range), { revision, serializable });
    return { ...counted, keyValues: [], more: false };
  }
  const { sortBy = 'key', order } = selection ?? {};
  if (sortBy === 'key' && order !== 'descending') {
    const { pairs, ...found } = await collect(source, operation, { serializable, encodes: true });
    if (pairs.encoded === undefined) return { ...found, keyValues: pairs.keyValues };
    const { bytes, newestRevision } = pairs;
    return { ...found, keyValues: [], encoded: { pairs: pairs.encode(), bytes, newestRevision } };
  }
  const sorted = await readPage(source, operation, { revision, serializable, withCount: true });
  const { count = 0, more } = sorted;
  if (!isCut(sorted, operation.limit)) {
    return { revision: sorted.revision, keyValues: sorted.pairs.keyValues, more, count };
  }
  const whole = { ...inKeyOrder(operation), revision: revision || sorted.revision };
  const { keyValues } = (await collect(source, whole, { serializable: true })).pairs;
  const picker = pairPicker(operation);
  for (const keyValue of keyValues) if (!picker.take(keyValue)) break;
  return { revision: sorted.revision, ...picker.finish(), count };
}

/**
 * Rejects a transaction's response that the member cannot hold, before it is encoded. The writes
 * stay applied, as they do in etcd when a response exceeds the message limit.
 */
export function checkTxnAnswer(result: Pick<TxnResult, 'results'>, memory: HeldMemory): void {
  const bytesMax = Math.min(
    ANSWER_BYTES_MAX,
    Math.max(STORE_LIMITS.listBytesMax, memory.bytesLeft),
  );
  const bytes = txnAnswerBytes(result, bytesMax);
  if (bytes > bytesMax) throw tooLarge(bytes, bytesMax);
}

/** Gives a result that the store has found too large the same error as {@link checkTxnAnswer}. */
export function rejectLargeAnswer(error: unknown): never {
  throw hasCode(error, 'STORE_ANSWER_TOO_LARGE') ? tooLarge(ANSWER_BYTES_MAX + 1) : error;
}

/** The pairs in key order, page by page, all of one revision; the first page has the count. */
export async function* readPages(
  source: RangeSource,
  operation: RangeOperation,
  options: PageOptions,
): AsyncGenerator<Page> {
  let range = asRange(operation.range);
  let left = operation.limit;
  let read = { ...options, revision: operation.revision, withCount: true };
  for (;;) {
    const page = await readPage(source, { ...operation, range, limit: left }, read);
    yield page;
    const { lastKey, length } = page.pairs;
    if (lastKey === undefined || !isCut(page, left)) return;
    if (left > 0) left -= length;
    range = { ...range, start: keyAfter(lastKey) };
    // This member has reached the revision, so later pages need not contact the leader.
    const revision = read.revision || page.revision;
    read = { ...options, revision, serializable: true, withCount: false };
  }
}

/** All pages as one. */
async function collect(
  source: RangeSource,
  operation: RangeOperation,
  options: PageOptions,
): Promise<Page & { readonly count: number }> {
  const { memory } = source;
  const pairs = new FoundPairs();
  let first: Page | undefined;
  let more = false;
  try {
    for await (const page of readPages(source, operation, options)) {
      const bytes = pairs.bytes + page.pairs.bytes;
      if (bytes > ANSWER_BYTES_MAX) throw tooLarge(bytes);
      memory.take(page.pairs.bytes);
      pairs.addAll(page.pairs);
      first ??= page;
      more = page.more;
    }
  } finally {
    // From here on, the bytes count as part of the response being sent.
    memory.hold(-pairs.bytes);
  }
  const { revision, count = 0 } = first as Page;
  return { revision, pairs, more, count };
}

async function readPage(
  { store, catchUp, memory, call }: RangeSource,
  { range, limit, keysOnly, selection }: RangeOperation,
  { serializable, encodes, ...read }: PageOptions & Pick<ListOptions, 'revision' | 'withCount'>,
): Promise<Page> {
  let parts = new FoundPairs();
  const onPart: OnPart = ({ offset, keyValues }) => {
    // A read that is retried starts again.
    if (offset === 0) parts = new FoundPairs();
    parts.add(keyValues).encode();
  };
  const wanted = { limit, keysOnly, ...(selection && { selection }), ...(encodes && { onPart }) };
  // Both can take long without a leader, so they run before a read slot is taken.
  await store.requireReading(asRange(range));
  if (!serializable) await catchUp();
  const { revision, more, count, keyValues, offset } = await memory.inTurn(call, () =>
    store.list(asRange(range), { ...read, ...wanted, serializable: true }),
  );
  // Without an offset, the result is whole, and any parts are those of a failed attempt.
  const pairs = offset === undefined ? new FoundPairs() : parts;
  return { revision, more, count, pairs: pairs.add(keyValues) };
}

/** Whether the store truncated a page before the requested limit. */
function isCut({ more, pairs }: Page, limit: number): boolean {
  return more && (limit === 0 || pairs.length < limit);
}

/** All pairs that the selection admits, to be sorted later. */
function inKeyOrder({ selection = {}, ...operation }: RangeOperation): RangeOperation {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = selection;
  const bounds = {
    ...(minModRevision !== undefined && { minModRevision }),
    ...(maxModRevision !== undefined && { maxModRevision }),
    ...(minCreateRevision !== undefined && { minCreateRevision }),
    ...(maxCreateRevision !== undefined && { maxCreateRevision }),
  };
  return { ...operation, limit: 0, keysOnly: false, selection: bounds };
}

function asRange(range: RangeOperation['range']): KeyRange {
  return 'key' in range ? { start: range.key, end: keyAfter(range.key) } : range;
}

function tooLarge(bytes: number, bytesMax = ANSWER_BYTES_MAX): GrpcError {
  return new GrpcError(
    'resourceExhausted',
    `grpc: trying to send message larger than max (${bytes} vs. ${bytesMax})`,
  );
}
