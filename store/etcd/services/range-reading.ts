/**
 * Reads a whole range, as etcd does. The store truncates a list at a few megabytes, so further
 * pages are read at the same revision. A sorted result that spans pages is sorted here.
 */
import { keyAfter } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import { pairBytes, txnAnswerBytes } from '../../answer-size';
import type { KeyRange, KeyValue, ListOptions, ListResult, Revision, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { pairPicker } from '../../mvcc';
import { GrpcError, type Call } from '../grpc';
import type { HeldMemory } from '../held-memory';
import type { RangeOperation } from './kv-requests';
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
  readonly keyValues: readonly KeyValue[];
  readonly more: boolean;
  /** All keys of the range, whatever the limit. */
  readonly count: number;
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
export async function readRange(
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
  const { store, memory } = source;
  const { range, revision, countOnly, keysOnly, selection } = operation;
  if (countOnly) {
    const counted = await store.count(asRange(range), { revision, serializable });
    return { ...counted, keyValues: [], more: false };
  }
  if ('key' in range && !keysOnly && selection === undefined) {
    const found = await store.get(range.key, { revision, serializable });
    const keyValues = found.keyValue === undefined ? [] : [found.keyValue];
    if (memory.isFull) throw refusal('tooManyRequests');
    return { revision: found.revision, keyValues, more: false, count: keyValues.length };
  }
  const { sortBy = 'key', order } = selection ?? {};
  if (sortBy === 'key' && order !== 'descending') return collect(source, operation, serializable);
  const sorted = await readPage(source, operation, { revision, serializable, withCount: true });
  const { count = 0 } = sorted;
  if (!isCut(sorted, operation.limit)) return { ...sorted, count };
  const whole = { ...inKeyOrder(operation), revision: revision || sorted.revision };
  const { keyValues } = await collect(source, whole, true);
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
  serializable: boolean,
): AsyncGenerator<ListResult> {
  let range = asRange(operation.range);
  let left = operation.limit;
  let read = { revision: operation.revision, serializable, withCount: true };
  for (;;) {
    const page = await readPage(source, { ...operation, range, limit: left }, read);
    yield page;
    const last = page.keyValues.at(-1);
    if (last === undefined || !isCut(page, left)) return;
    if (left > 0) left -= page.keyValues.length;
    range = { ...range, start: keyAfter(last.key) };
    // This member has reached the revision, so later pages need not contact the leader.
    read = { revision: read.revision || page.revision, serializable: true, withCount: false };
  }
}

async function collect(
  source: RangeSource,
  operation: RangeOperation,
  serializable: boolean,
): Promise<RangeAnswer> {
  const { memory } = source;
  const pages: ListResult[] = [];
  let bytes = 0;
  try {
    for await (const page of readPages(source, operation, serializable)) {
      const pageBytes = page.keyValues.reduce((sum, pair) => sum + pairBytes(pair), 0);
      if (bytes + pageBytes > ANSWER_BYTES_MAX) throw tooLarge(bytes + pageBytes);
      memory.take(pageBytes);
      bytes += pageBytes;
      pages.push(page);
    }
  } finally {
    // From here on, the bytes count as part of the response being sent.
    memory.hold(-bytes);
  }
  const { revision, count = 0 } = pages[0] as ListResult;
  const { more } = pages.at(-1) as ListResult;
  return { revision, keyValues: pages.flatMap(({ keyValues }) => keyValues), more, count };
}

async function readPage(
  { store, catchUp, memory, call }: RangeSource,
  { range, limit, keysOnly, selection }: RangeOperation,
  { serializable, ...read }: Pick<ListOptions, 'revision' | 'serializable' | 'withCount'>,
): Promise<ListResult> {
  const wanted = { limit, keysOnly, ...(selection && { selection }), serializable: true };
  // Both can take long without a leader, so they run before a read slot is taken.
  await store.requireReading(asRange(range));
  if (serializable !== true) await catchUp();
  return memory.inTurn(call, () => store.list(asRange(range), { ...read, ...wanted }));
}

/** Whether the store truncated a page before the requested limit. */
function isCut({ more, keyValues }: ListResult, limit: number): boolean {
  return more && (limit === 0 || keyValues.length < limit);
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
