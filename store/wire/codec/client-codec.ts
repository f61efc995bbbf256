/** Requests as frames (`ClientFrame` of `kv-wire.proto`). Most have the same shape in both. */
import { copyBytes, EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { DecodeOptions, Given, MessageBuffer } from '../../../base/protobuf';
import type { KeyRange, Revision } from '../../kv';
import { REQUEST_ITEMS_MAX } from '../../limits';
import type { ClientBody, ClientMessage, WireRead } from '../messages';
import * as proto from './generated/kv-wire';
import { optionalId } from './member-codec';
import { txnFromProto, txnToProto } from './txn-codec';

type ProtoBody = proto.ClientMessage['body'];

const ALL_KEYS: KeyRange = { start: EMPTY_BYTES, end: undefined };
const LATEST: WireRead = {
  revision: 0 as Revision,
  serializable: false,
  seenRevision: 0 as Revision,
};

/** Unknown fields of a selection are rejected: ignoring them would return the wrong pairs. */
const DECODING: DecodeOptions = {
  rejectsUnknownFields: (type) => type === proto.Selection,
  itemsMax: REQUEST_ITEMS_MAX,
};

/** Appends one message to a frame. An invalid one throws a `RangeError` and appends nothing. */
export function writeClientMessage(
  frame: MessageBuffer,
  id: number,
  body: ClientBody,
  fields?: Omit<ClientMessage, 'id' | 'body'>,
): void {
  const { writeId, isRepeat, timeoutMs, release } = fields ?? {};
  proto.ClientFrame.write(frame, {
    messages: [{ id, body: bodyToProto(body), writeId, isRepeat, timeoutMs, release }],
  });
}

/** Reads a frame; throws a `RangeError` if it is malformed. The frame may be used again. */
export function readClientFrame(frame: Uint8Array): ClientMessage[] {
  // One copy for all its keys and values: requests are soon encoded again and dropped.
  const { messages } = proto.ClientFrame.decode(copyBytes(frame), DECODING);
  return messages.map((message) => ({ ...message, body: bodyFromProto(message.body) }));
}

function bodyToProto(body: ClientBody): Given<ProtoBody> {
  switch (body.kind) {
    case 'get':
    case 'list':
    case 'count':
      return isLatest(body.read) ? { ...body, read: undefined } : body;
    case 'txn':
      return { ...txnToProto(body.txn), turnId: body.turnId };
    case 'watch':
      return { ...body.filter, ...body };
    default:
      return body;
  }
}

function bodyFromProto(body: ProtoBody): ClientBody {
  const { kind } = body;
  switch (kind) {
    case 'get':
      return { kind, key: body.key, read: body.read ?? LATEST };
    case 'list':
    case 'count':
      return { ...body, range: body.range ?? ALL_KEYS, read: body.read ?? LATEST };
    case 'txn': {
      const { turnId } = body;
      return { kind, txn: txnFromProto(body), ...(turnId !== undefined && { turnId }) };
    }
    case 'watch': {
      const { range = ALL_KEYS, startRevision, fragments, noPuts, noDeletes, noPrevious } = body;
      return { kind, range, startRevision, fragments, filter: { noPuts, noDeletes, noPrevious } };
    }
    case 'transferLeadership':
      return { kind, targetId: optionalId(body.targetId) };
    default:
      return body;
  }
}

function isLatest({ revision, serializable, seenRevision }: WireRead): boolean {
  return revision === 0 && seenRevision === 0 && !serializable;
}
