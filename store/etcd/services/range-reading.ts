/**
 * Reads a whole range, as etcd does, in one walk over one view of the store. A long result arrives
 * in parts, which count against the member's memory and are encoded at once, or else sorted here.
 */
import { keyAfter } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import { pairBytes, txnAnswerBytes } from '../../answer-size';
import type { MemoryShare } from '../../client-memory';
import { asRange } from '../../key-range';
import type { KeyValue, ListResult, Revision, TxnResult } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { pairPicker, type OnPart, type OnRecord, type PickedPairs } from '../../mvcc';
import { GrpcError, type Call } from '../grpc';
import type { RangeOperation } from './kv-requests';
import type { ReadSlots } from './read-slots';
import { EncodedPairs } from '../proto';
import { refusal } from '../refusals';
import type { UserStore } from '../../wire';

/** Clients set no limit, but a replica must bound the memory of one response. */
const ANSWER_BYTES_MAX = 256 * 1024 * 1024;
/** Records are counted against the member's memory in steps of this size. */
const UNCHARGED_BYTES_MAX = 192 * 1024;

type ListOptions = Parameters<UserStore['list']>[1];

/** A range as it was at one revision. */
export interface RangeAnswer {
  /** The store's current revision. */
  readonly revision: Revision;
  /** Empty if they are `encoded`. */
  readonly keyValues: readonly KeyValue[];
  readonly encoded?: EncodedPairs;
  readonly more: boolean;
  /** All keys of the range, whatever the limit. */
  readonly count: number;
}

/** The store to read from, and the memory budget to charge. */
export interface RangeSource {
  readonly store: UserStore;
  /** Resolves when this member has applied all writes that completed before the call. */
  readonly catchUp: () => Promise<unknown>;
  readonly memory: MemoryShare;
  readonly slots: ReadSlots;
  /** Whether the result of a short range must have its pairs as objects. */
  readonly needsPairs?: boolean;
  /** The gRPC call, whose signal cancels queued and long reads. */
  readonly call: Pick<Call<never>, 'signal' | 'trace'>;
}

/** Reads the whole result of a range operation. */
export function readRange(
  source: RangeSource,
  operation: RangeOperation,
  serializable: boolean,
): Promise<RangeAnswer> {
  const { range, revision, countOnly, keysOnly, selection } = operation;
  const isGet = 'key' in range && !countOnly && !keysOnly && selection === undefined;
  if (!isGet) return readList(source, operation, serializable);
  const { trace } = source.call;
  return source.store.get(range.key, { revision, serializable, trace }).then((found) => {
    requireRoom(source.memory, pairBytes(found.keyValue));
    const keyValues = found.keyValue === undefined ? [] : [found.keyValue];
    return { revision: found.revision, keyValues, more: false, count: keyValues.length };
  });
}

async function readList(
  source: RangeSource,
  operation: RangeOperation,
  serializable: boolean,
): Promise<RangeAnswer> {
  const { range, revision, countOnly, selection: { sortBy = 'key', order } = {} } = operation;
  if (countOnly) {
    const { trace } = source.call;
    const counted = await source.store.count(asRange(range), { revision, serializable, trace });
    return { ...counted, keyValues: [], more: false };
  }
  await prepare(source, operation, serializable);
  const isInKeyOrder = sortBy === 'key' && order !== 'descending';
  return isInKeyOrder ? readEncoded(source, operation) : readSorted(source, operation);
}

async function readEncoded(source: RangeSource, operation: RangeOperation): Promise<RangeAnswer> {
  let encoded = new EncodedPairs();
  const from = (offset: number): EncodedPairs =>
    offset === 0 ? (encoded = new EncodedPairs()) : encoded;
  const found = await listInParts(
    source,
    operation,
    ({ offset, keyValues }) => from(offset).add(keyValues),
    source.needsPairs === true ? undefined : (record, offset) => from(offset).addRecord(record),
  );
  return found.offset === undefined ? found : { ...found, encoded };
}

/** The store sorts only a few megabytes. A longer result is read again, and sorted here. */
async function readSorted(source: RangeSource, operation: RangeOperation): Promise<RangeAnswer> {
  const sorted = await list(source, operation);
  if (!isCut(sorted, operation.limit)) {
    requireRoom(source.memory, bytesOf(sorted.keyValues));
    return { ...sorted, count: sorted.count ?? 0 };
  }
  let parts: (readonly KeyValue[])[] = [];
  const whole = await listInParts(source, inKeyOrder(operation), ({ offset, keyValues }) => {
    if (offset === 0) parts = [];
    parts.push(keyValues);
  });
  const picker = pairPicker(operation);
  const all = whole.offset === undefined ? whole.keyValues : parts.flat();
  for (const keyValue of all) if (!picker.take(keyValue)) break;
  return { revision: whole.revision, ...picker.finish(), count: whole.count };
}

/**
 * Rejects a transaction's response that the member cannot hold, before it is encoded. The writes
 * stay applied, as they do in etcd when a response exceeds the message limit. For a lack of memory
 * the status is not that of overload, on which a client would repeat the writes.
 */
export function checkTxnAnswer(result: Pick<TxnResult, 'results'>, memory: MemoryShare): void {
  const bytes = txnAnswerBytes(result, ANSWER_BYTES_MAX);
  if (bytes > ANSWER_BYTES_MAX) throw tooLarge(bytes);
  if (memory.makeRoom(bytes)) return;
  if (!hasWrites(result)) throw refusal('tooManyRequests');
  if (bytes <= STORE_LIMITS.listBytesMax) return;
  const error = tooLarge(bytes, STORE_LIMITS.listBytesMax);
  const cause = "the writes were applied, but the member's buffers are too full for the response";
  throw new GrpcError('internal', `${error.message}: ${cause}`);
}

function requireRoom(memory: MemoryShare, bytes: number): void {
  if (!memory.makeRoom(bytes)) throw refusal('tooManyRequests');
}

function bytesOf(keyValues: readonly KeyValue[]): number {
  return keyValues.reduce((sum, pair) => sum + pairBytes(pair), 0);
}

function hasWrites({ results }: Pick<TxnResult, 'results'>): boolean {
  return results.some((each) =>
    each.kind === 'txn' ? hasWrites(each.result) : each.kind !== 'range',
  );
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
  let { limit, revision } = operation;
  for (let isFirst = true; ; isFirst = false) {
    // This member has reached the revision, so later pages need not contact the leader.
    await prepare(source, operation, serializable || !isFirst);
    const page = await list(source, { ...operation, range, limit, revision }, () => ({
      withCount: isFirst,
    }));
    // The page stays in memory for as long as the client takes to read it.
    const bytes = bytesOf(page.keyValues);
    source.memory.take(bytes);
    try {
      yield page;
    } finally {
      source.memory.hold(-bytes);
    }
    const last = page.keyValues.at(-1);
    if (last === undefined || !isCut(page, limit)) return;
    if (limit > 0) limit -= page.keyValues.length;
    range = { ...range, start: keyAfter(last.key) };
    revision ||= page.revision;
  }
}

/**
 * Lists in key order. If the result has an `offset`, all its pairs went to `take` or `takeRecord`.
 * A read that is retried starts again at offset 0, or has no parts.
 */
async function listInParts(
  source: RangeSource,
  operation: RangeOperation,
  take: OnPart,
  takeRecord?: OnRecord,
): Promise<RangeAnswer & PickedPairs> {
  const { memory, call } = source;
  let bytes = 0;
  let chargedBytes = 0;
  const add = (offset: number, added: number): void => {
    bytes = added + (offset === 0 ? 0 : bytes);
  };
  const charge = (): void => {
    if (bytes > ANSWER_BYTES_MAX) throw tooLarge(bytes);
    memory.take(bytes - chargedBytes, chargedBytes);
    chargedBytes = bytes;
  };
  const inParts = (freeSlot: () => void): ListOptions => {
    const goOn = (): void => {
      call.signal.throwIfAborted();
      charge();
      // The memory limit bounds how many reads get this far, so short lists need not wait for them.
      if (bytes >= STORE_LIMITS.listBytesMax) freeSlot();
    };
    const onPart: OnPart = (part) => {
      add(part.offset, bytesOf(part.keyValues));
      goOn();
      take(part);
    };
    const onRecord: OnRecord = (record, offset) => {
      add(offset, record.pairBytes);
      if (bytes - chargedBytes >= UNCHARGED_BYTES_MAX) goOn();
      takeRecord?.(record, offset);
    };
    return { bytesMax: ANSWER_BYTES_MAX + 1, onPart, ...(takeRecord && { onRecord }) };
  };
  try {
    const found = await list(source, operation, inParts);
    const { offset, keyValues, count = 0 } = found;
    add(offset ?? 0, bytesOf(keyValues));
    charge();
    if (offset === undefined) return { ...found, count };
    if (keyValues.length > 0) take({ offset, keyValues });
    return { ...found, keyValues: [], count };
  } finally {
    // From here on, the bytes count as part of the response being sent.
    memory.hold(-chargedBytes);
  }
}

/** Authorizes and catches up before a read slot is taken: both can take long without a leader. */
async function prepare(
  { store, catchUp }: RangeSource,
  { range }: RangeOperation,
  serializable: boolean,
): Promise<void> {
  await store.requireReading(asRange(range));
  if (!serializable) await catchUp();
}

/** One list of this member's state, by default with its count. */
function list(
  { store, slots, call }: RangeSource,
  { range, revision, limit, keysOnly, selection }: RangeOperation,
  options?: (freeSlot: () => void) => ListOptions,
): Promise<ListResult & PickedPairs> {
  call.trace?.enter('admission');
  return slots.inTurn(call, (freeSlot) =>
    store.list(asRange(range), {
      revision,
      limit,
      keysOnly,
      serializable: true,
      withCount: true,
      trace: call.trace,
      ...(selection && { selection }),
      ...options?.(freeSlot),
    }),
  );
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

function tooLarge(bytes: number, bytesMax = ANSWER_BYTES_MAX): GrpcError {
  return new GrpcError(
    'resourceExhausted',
    `grpc: trying to send message larger than max (${bytes} vs. ${bytesMax})`,
  );
}
