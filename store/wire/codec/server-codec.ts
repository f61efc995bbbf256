/** Responses as frames (`ServerFrame` of `kv-wire.proto`). Most have the same shape in both. */
import { hexIdFromBytes, hexIdToBytes } from '../../../base/encoding/hex-id';
import type { Given, MessageBuffer } from '../../../base/protobuf';
import { storeError } from '../../errors';
import { eventsBytes, WIRE_LIMITS } from '../flow-control';
import type { ServerBody, ServerMessage, WireFailure } from '../messages';
import { toWireFailure } from '../wire-failure';
import * as proto from './generated/kv-wire';
import {
  memberListFromProto,
  memberListToProto,
  statusFromProto,
  transferFromProto,
} from './member-codec';
import { txnResultFromProto, txnResultToProto } from './txn-codec';

type ProtoBody = proto.ServerMessage['body'];

/** More than the tags, lengths, counters and lease id of a pair. */
const PAIR_OVERHEAD_BYTES = 64;
/** More than the other fields of most messages. */
const MESSAGE_OVERHEAD_BYTES = 1024;
const DECODING = { copiesBytes: true, sharesBytesIn: [proto.ListResult, proto.ListPart] };

/** Appends one message to a frame. */
export function writeServerMessage(frame: MessageBuffer, id: number, body: ServerBody): void {
  frame.reserve(pairsBytes(body) + MESSAGE_OVERHEAD_BYTES);
  proto.ServerFrame.write(frame, { messages: [{ id, body: bodyToProto(body) }] });
}

/**
 * Reads a frame; throws a `RangeError` if it is malformed. Keys and values are copies. Those of a
 * list share one copy of the frame, so a caller that keeps a few for long should copy them.
 */
export function readServerFrame(frame: Uint8Array): ServerMessage[] {
  const { messages } = proto.ServerFrame.decode(frame, DECODING);
  return messages.map(({ id, body }) => ({ id, body: bodyFromProto(body) }));
}

/** Like {@link writeServerMessage}, but writes and returns a failure if it is too large. */
export function writeResponse(
  frame: MessageBuffer,
  id: number,
  body: ServerBody,
): WireFailure | undefined {
  const before = frame.length;
  const { answerBytesMax } = WIRE_LIMITS;
  writeServerMessage(frame, id, body);
  if (frame.length - before <= answerBytesMax) return undefined;
  frame.rewind(before);
  const message = `Response too large: it exceeds ${answerBytesMax} bytes`;
  const failure = toWireFailure(storeError('STORE_ANSWER_TOO_LARGE', message));
  writeServerMessage(frame, id, { kind: 'failure', failure });
  return failure;
}

/** A frame grows just enough for a large value, so the next field would make it copy that value. */
function pairsBytes(body: ServerBody): number {
  switch (body.kind) {
    case 'list':
    case 'listPart':
    case 'resultPart':
      return body.keyValues.reduce((sum, pair) => sum + encodedBytes(pair), 0);
    case 'events':
      return eventsBytes(body.events);
    case 'get':
      return encodedBytes(body.keyValue);
    case 'optimistic':
      return encodedBytes(body.keyValue);
    default:
      return 0;
  }
}

function encodedBytes(pair: proto.KeyValue | undefined): number {
  return pair === undefined ? 0 : pair.key.length + pair.value.length + PAIR_OVERHEAD_BYTES;
}

function bodyToProto(body: ServerBody): Given<ProtoBody> {
  const { kind } = body;
  switch (kind) {
    case 'failure':
      return { kind, ...failureToProto(body.failure) };
    case 'watchEnded':
      return { kind, failure: body.failure && failureToProto(body.failure) };
    case 'txn':
      return txnResultToProto(body.result);
    case 'leaseTimeToLive': {
      const { remainingSeconds, ...lease } = body.lease;
      return remainingSeconds < 0 ? { kind, ...lease } : { kind, remainingSeconds, ...lease };
    }
    case 'leaseList':
      return { kind, revision: body.list.revision, leaseIds: body.list.leaseIds.map(hexIdToBytes) };
    case 'status':
      return { ...body.status, kind };
    case 'transfer':
      return { ...body.result, kind };
    case 'members':
      return { ...memberListToProto(body.list), kind, ticket: body.ticket };
    default:
      return body;
  }
}

function bodyFromProto(body: ProtoBody): ServerBody {
  switch (body.kind) {
    case 'failure':
      return { kind: body.kind, failure: failureFromProto(body) };
    case 'watchEnded':
      return { kind: body.kind, failure: body.failure && failureFromProto(body.failure) };
    case 'txn':
      return { kind: body.kind, result: txnResultFromProto(body) };
    case 'leaseTimeToLive': {
      const { kind, remainingSeconds = -1, ...lease } = body;
      return { kind, lease: { ...lease, remainingSeconds } };
    }
    case 'leaseList': {
      const leaseIds = body.leaseIds.map((bytes) => hexIdFromBytes(bytes));
      return { kind: body.kind, list: { revision: body.revision, leaseIds } };
    }
    case 'status': {
      const { kind, ...status } = body;
      return { kind, status: statusFromProto(status) };
    }
    case 'transfer':
      return { kind: body.kind, result: transferFromProto(body) };
    case 'members': {
      const { kind, ticket, ...list } = body;
      return { kind, list: memberListFromProto(list), ...(ticket !== undefined && { ticket }) };
    }
    default:
      return body;
  }
}

function failureToProto({ code, message, details }: WireFailure): Given<proto.Failure> {
  const entries = Object.entries(details).map(([name, value]) =>
    typeof value === 'number' ? { name, number: value } : { name, text: value },
  );
  return { code, message, details: entries };
}

function failureFromProto({ code, message, details }: proto.Failure): WireFailure {
  const entries = details.map(({ name, number, text }) => [name, number ?? text ?? ''] as const);
  return { code, message, details: Object.fromEntries(entries) };
}
