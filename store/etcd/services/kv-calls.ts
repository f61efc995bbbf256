/** The service `KV`. */
import { assertNever } from '../../../base/assert';
import { pairBytes } from '../../answer-size';
import type { KeyValue, Operation, OperationResult, Revision, Txn, TxnResult } from '../../kv';
import type { Tap } from '../../wire';
import type { Access } from '../access';
import { GrpcError, onServerStream, onUnary, type Call, type Implementation } from '../grpc';
import {
  isSerializable,
  toDeletion,
  toKeyRange,
  toPut,
  toRangeOperation,
  toValidTxn,
  type RangeOperation,
} from './kv-requests';
import {
  inParts,
  KV,
  withEncodedPairs,
  type Given,
  type Of,
  type RangeRequest,
  type ResponseOp,
} from '../proto';
import {
  checkTxnAnswer,
  readPages,
  readRange,
  rejectLargeAnswer,
  type RangeAnswer,
  type RangeSource,
} from './range-reading';
import { ReadSlots } from './read-slots';
import { headerOf, type ServedMember } from '../served-member';
import { firstRange } from '../../load/request-trace';

type Answer<Kind extends OperationResult['kind']> = Extract<
  OperationResult,
  { readonly kind: Kind }
>;
type RangePart = Given<Of<typeof KV.rangeStream.response>>;

/** The size of one part of a streamed range. */
const PART_BYTES = 1024 * 1024;
const ANY_KEY = Uint8Array.of(0);

/** Implements the `KV` service on a member's store. */
export function kvCalls(member: ServedMember, access: Access): readonly Implementation[] {
  const run = <T>(
    call: Call<never>,
    txn: Txn,
    respond: (result: TxnResult) => T,
    { serializable = false } = {},
  ): Promise<T> => {
    const { connection, timeoutMs, trace } = call;
    if (trace !== undefined) trace.range = firstRange(txn);
    const applied = access.storeOf(call).txn(txn, { serializable, connection, timeoutMs, trace });
    return applied.then((result) => {
      checkTxnAnswer(result, call.memory);
      return respond(result);
    }, rejectLargeAnswer);
  };
  return [
    ...rangeCalls(member, access),
    onUnary(KV.put, (request, call) =>
      run(call, txnOf(toPut(request)), ({ revision, results }) => {
        const { previous } = results[0] as Answer<'put'>;
        return { header: headerOf(member, revision), prevKv: previous };
      }),
    ),
    onUnary(KV.deleteRange, (request, call) =>
      run(call, txnOf(toDeletion(request)), ({ revision, results }) => {
        const { deleted, previous } = results[0] as Answer<'deleteRange'>;
        return { header: headerOf(member, revision), deleted, prevKvs: previous };
      }),
    ),
    onUnary(KV.txn, (request, call) => {
      const respond = (result: TxnResult) => {
        const { succeeded, revision } = result;
        return { header: headerOf(member, revision), succeeded, responses: toResponses(result) };
      };
      const txn = toValidTxn(request, member.operationsPerTxnMax);
      return run(call, txn, respond, { serializable: isSerializable(request) });
    }),
    onUnary(KV.compact, async (request, call) => {
      const wanted = Math.max(0, request.revision) as Revision;
      const { revision } = await access.storeOf(call).compact(wanted, { trace: call.trace });
      return { header: headerOf(member, revision) };
    }),
  ];
}

function rangeCalls(member: ServedMember, access: Access): readonly Implementation[] {
  const slots = new ReadSlots();
  const sourceOf = (
    call: Call<never>,
    { key, rangeEnd }: Of<typeof RangeRequest>,
    needsPairs = false,
  ): RangeSource => {
    const { trace } = call;
    if (trace !== undefined) trace.range = toKeyRange(key, rangeEnd);
    const catchUp = (): Promise<unknown> => {
      trace?.enter('readIndex');
      // The cheapest linearizable read. `currentRevision` would not fail under a CORRUPT alarm.
      return member.store.get(ANY_KEY);
    };
    return {
      store: access.untappedStoreOf(call),
      catchUp,
      memory: call.memory,
      slots,
      call,
      needsPairs,
    };
  };
  return [
    onUnary(KV.range, (request, call) => {
      const operation = toRangeOperation(request);
      const tap = access.tapOf(call);
      const source = sourceOf(call, request, tap !== undefined);
      const read = (): Promise<RangeAnswer> => readRange(source, operation, request.serializable);
      const found = tap?.read(operation, read) ?? read();
      return found.then(({ revision, keyValues: kvs, more, count, encoded }) => {
        const response = { header: headerOf(member, revision), kvs, more, count };
        return encoded === undefined ? response : withEncodedPairs(response, encoded);
      });
    }),
    onServerStream(KV.rangeStream, (request, call) => {
      const stream = streamRange.bind(undefined, member, sourceOf(call, request), request);
      const tap = access.tapOf(call);
      return tap === undefined ? stream() : tappedStream(tap, toRangeOperation(request), stream);
    }),
  ];
}

function txnOf(operation: Operation): Txn {
  return { compare: [], success: [operation], failure: [] };
}

/**
 * Streams a range response in parts. The part with the last keys has the header, `more` and the
 * count, because Kubernetes stops reading once it has `limit` keys.
 */
async function* streamRange(
  member: ServedMember,
  source: RangeSource,
  request: Of<typeof RangeRequest>,
  onRead?: (revision: Revision) => void,
): AsyncGenerator<RangePart> {
  const operation = toRangeOperation(request);
  // A stream is in ascending key order, so a request may ask for that.
  const { order, ...others } = operation.selection ?? {};
  if (order === 'descending' || Object.keys(others).length > 0) {
    throw new GrpcError('unimplemented', 'sorted or filtered ranges cannot be streamed');
  }
  if (operation.countOnly) {
    const { revision, ...found } = await readRange(source, operation, request.serializable);
    onRead?.(revision);
    yield { rangeResponse: { header: headerOf(member, revision), ...toRange(found) } };
    return;
  }
  let first: { readonly revision: Revision; readonly count: number } | undefined;
  let more = false;
  let kvs: readonly KeyValue[] = [];
  for await (const page of readPages(source, operation, request.serializable)) {
    first ??= { revision: page.revision, count: page.count ?? 0 };
    onRead?.(first.revision);
    more = page.more;
    if (page.keyValues.length === 0) continue;
    for (const part of inParts(page.keyValues, pairBytes, PART_BYTES)) {
      if (kvs.length > 0) yield { rangeResponse: { kvs } };
      kvs = part;
    }
  }
  const { revision, count } = first ?? { revision: undefined, count: 0 };
  yield { rangeResponse: { header: headerOf(member, revision), kvs, more, count } };
}

/** The response that faults see is the stream's first part, which fixes its revision. */
async function* tappedStream(
  tap: Tap,
  operation: RangeOperation,
  stream: (onRead: (revision: Revision) => void) => AsyncGenerator<RangePart>,
): AsyncGenerator<RangePart> {
  let revision = 0 as Revision;
  const parts = stream((read) => (revision = read));
  try {
    const read = () => parts.next().then((first) => ({ first, revision }));
    const { first } = await tap.read(operation, read);
    if (first.done !== true) yield first.value;
    yield* parts;
  } finally {
    await parts.return(undefined);
  }
}

function toRange({ keyValues, more, count }: Omit<Answer<'range'>, 'kind'>): {
  readonly kvs: Answer<'range'>['keyValues'];
  readonly more: boolean;
  readonly count: number;
} {
  return { kvs: keyValues, more, count };
}

/**
 * The responses to a transaction's operations. Each header has only the revision that the operation
 * saw or made. With a later one, a client that watches from a read's revision would miss the write.
 */
function toResponses({ revision: last, results }: TxnResult): Given<ResponseOp>[] {
  let revision = (results.some(hasChanged) ? last - 1 : last) as Revision;
  const toResponse = (result: OperationResult): Given<ResponseOp> => {
    if (result.kind !== 'txn' && hasChanged(result)) revision = last;
    const header = { revision };
    switch (result.kind) {
      case 'put':
        return { responsePut: { header, prevKv: result.previous } };
      case 'deleteRange': {
        const { deleted, previous: prevKvs } = result;
        return { responseDeleteRange: { header, deleted, prevKvs } };
      }
      case 'range':
        return { responseRange: { header, ...toRange(result) } };
      case 'txn': {
        const { succeeded, results: nested } = result.result;
        return { responseTxn: { header: {}, succeeded, responses: nested.map(toResponse) } };
      }
      default:
        return assertNever(result);
    }
  };
  return results.map(toResponse);
}

function hasChanged(result: OperationResult): boolean {
  if (result.kind === 'txn') return result.result.results.some(hasChanged);
  return result.kind === 'put' || (result.kind === 'deleteRange' && result.deleted > 0);
}
