/**
 * Commands as bytes of the log (`store.proto`). An unknown field is an error: a member that skipped
 * it would diverge. Keys and values of a decoded command are views on the input.
 */
import { bytePool, LOG_SLAB_BYTES } from '../../base/encoding/byte-pool';
import { hexIdFromBytes, hexIdToBytes } from '../../base/encoding/hex-id';
import type { Given } from '../../base/protobuf';
import { authChangeFromProto, authChangeToProto } from './auth-codec';
import type { Command, CommandBody, CommandOrigin, RequestId } from './command';
import * as proto from './generated/store';
import { rangeFromProto, txnFromProto, txnToProto } from './txn-codec';

type ProtoBody = proto.Command['body'];
/** What a decoded command has only if its bytes do. */
type Additions = { -readonly [Name in keyof CommandOrigin]: CommandOrigin[Name] } & {
  isQuotaExempt?: true;
};

const entryPool = bytePool(LOG_SLAB_BYTES);
const rejectsUnknownFields = (): boolean => true;

/** The bytes of a command, which the caller owns. */
export function encodeCommand(command: Command): Uint8Array {
  return proto.Command.encode(commandToProto(command.requestId, command, command));
}

/** The bytes of a command in pooled memory, after `headroom` bytes that the caller must fill. */
export function encodeCommandPooled(
  headroom: number,
  requestId: RequestId,
  body: CommandBody,
  origin: CommandOrigin = {},
): Uint8Array {
  return proto.Command.encodePooled(commandToProto(requestId, body, origin), headroom, entryPool);
}

/** Decodes from `start` on; throws a `RangeError` for anything this version does not know. */
export function decodeCommand(bytes: Uint8Array, start = 0): Command {
  const options = { start, rejectsUnknownFields };
  const { requestId, body, caller, writeId, isQuotaExempt } = proto.Command.decode(bytes, options);
  const command: Command & Additions = commandOf(requestId, body);
  if (caller) command.caller = caller;
  if (writeId) command.writeId = writeId;
  if (isQuotaExempt === true) command.isQuotaExempt = true;
  return command;
}

function commandToProto(
  requestId: RequestId,
  body: CommandBody,
  { caller, writeId }: CommandOrigin,
): Given<proto.Command> {
  const isQuotaExempt = body.kind === 'txn' ? body.isQuotaExempt : undefined;
  return { requestId, body: bodyToProto(body), caller, writeId, isQuotaExempt };
}

function bodyToProto(body: CommandBody): Given<ProtoBody> {
  const { kind } = body;
  switch (kind) {
    case 'txn':
      return txnToProto(body.txn);
    case 'leaseExpire':
      return { ...body, leaseIds: body.leaseIds.map(hexIdToBytes) };
    case 'alarm': {
      const { alarm, isRaised } = body;
      return { kind, isRaised, alarmKind: alarm.kind, memberId: alarm.memberId };
    }
    case 'auth':
      return { ...authChangeToProto(body.change), kind };
    default:
      return body;
  }
}

function commandOf(requestId: RequestId, body: ProtoBody): Command {
  const { kind } = body;
  switch (kind) {
    case 'deleteRange': {
      const range = rangeFromProto(body.range);
      if ('key' in range) throw new RangeError('Invalid DeleteRange: expected a range, got a key');
      return { requestId, ...body, range };
    }
    case 'txn':
      return { requestId, kind, txn: txnFromProto(body) };
    case 'leaseExpire':
      return { requestId, ...body, leaseIds: body.leaseIds.map((bytes) => hexIdFromBytes(bytes)) };
    case 'alarm': {
      const { alarmKind, memberId, isRaised } = body;
      return { requestId, kind, isRaised, alarm: { kind: alarmKind, memberId } };
    }
    case 'auth':
      return { requestId, kind, change: authChangeFromProto(body) };
    default:
      return { requestId, ...body };
  }
}
