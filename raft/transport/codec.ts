/**
 * Messages and hellos as frames (`raft.proto`; N2, N4). Frames are not trusted: sizes and counts
 * are limited, and anything malformed throws a `RangeError`, which closes the link (R93).
 */
import { assert } from '../../base/assert';
import { bytePool, LOG_SLAB_BYTES } from '../../base/encoding/byte-pool';
import { plainBytes, utf8, viewOf } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { writeHexId } from '../../base/encoding/hex-id';
import type { DecodeOptions } from '../../base/protobuf';
import type { MemberId, Message, Proposal } from '../core';
import type { History } from '../core/history';
import { RAFT_LIMITS } from '../limits';
import * as proto from './generated/raft';
import { messageFromProto, messageToProto } from './message-codec';

/** Protocol versions that this build supports. */
export const PROTOCOL_VERSIONS = { min: 1, max: 1 } as const;

/** The first frame in each direction: identifies the sender, its log and the recipient (N2). */
export interface Hello {
  readonly versionMin: number;
  readonly versionMax: number;
  /** The sender's release number. See `peer-release.ts` for a hello without one. */
  readonly release?: number;
  readonly clusterId: string;
  /** The clusters that the sender's has replaced in recoveries. */
  readonly formerClusterIds?: readonly string[];
  readonly memberId: string;
  readonly expectedPeerId: string;
  readonly logId: string;
  readonly incarnation: number;
  readonly storeSchema: number;
  /** The sender's listen address, for a peer that does not know it yet; may be empty. */
  readonly address: string;
  /** Where the sender serves clients; absent if it does so at its address. */
  readonly clientUrls?: readonly string[];
  readonly publicKeys?: readonly string[];
  /** The name under which the sender wants to be listed. */
  readonly announcedName?: string;
  /** Why the sender may be a member. */
  readonly proof?: string;
  /** Tells the sender's founding from another with the same IDs. */
  readonly founding?: {
    readonly logs: readonly string[];
    readonly revision: number;
    readonly keys?: number | undefined;
  };
  /** The sender's start, and its term and last index then. */
  readonly run?: { readonly startedMs: number; readonly term: number; readonly index: number };
  readonly history?: History;
}

/** Messages of one sender to one receiver. */
export interface DecodedBatch {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly messages: readonly Message[];
  /** Application data, carried instead of messages (N10). */
  readonly application: Uint8Array | undefined;
  /** Up to where a leader's log is durable. */
  readonly syncedIndex?: number;
  readonly history?: History;
}

/** Every frame starts with `fixed32 crc = 1`: this tag and four bytes. */
const CRC_TAG = 0x0d;
const CRC_BYTES = 5;
/** In a batch, `fixed64 from = 2` and `fixed64 to = 3` follow. */
const RECEIVER_TAG = 0x19;
const RECEIVER_AT = CRC_BYTES + 10;
const TEXT_BYTES_MAX = 500;
/** Two length prefixes of up to 6 bytes, and six numbers of up to 9. */
const MESSAGE_OVERHEAD_BYTES = 66;
/** Two length prefixes of up to 5 bytes, a term of up to 9, and a kind of 2. */
const ENTRY_OVERHEAD_BYTES = 21;

/** Limits the messages of a batch, and the entries of a message. */
const BATCH_DECODING: DecodeOptions = {
  childrenMax: Math.max(RAFT_LIMITS.messagesPerFrameMax, RAFT_LIMITS.entriesPerMessageMax),
};

const framePool = bytePool(LOG_SLAB_BYTES);

export function encodeHello(hello: Hello): Uint8Array {
  const address = utf8(hello.address);
  const clientUrls = hello.clientUrls?.map((url) => utf8(url));
  return sealFrame(proto.Hello.encode({ crc: 0, ...hello, address, clientUrls }));
}

/** Decodes a hello. Unknown fields are skipped: later versions may add some. */
export function decodeHello(frame: Uint8Array): Hello {
  const { clientUrls, publicKeys, formerClusterIds, ...hello } = proto.Hello.decode(
    openFrame(frame),
  );
  const urls = clientUrls.length > 0 && { clientUrls: clientUrls.map((url) => plainText(url)) };
  return {
    ...hello,
    address: plainText(hello.address),
    ...urls,
    ...(formerClusterIds.length > 0 && { formerClusterIds }),
    ...(publicKeys.length > 0 && { publicKeys }),
  };
}

/** An upper bound on the bytes that a message takes in a batch. */
export function messageBytes(message: Message): number {
  switch (message.kind) {
    case 'appendEntries':
      return MESSAGE_OVERHEAD_BYTES + entriesBytes(message.entries);
    case 'propose':
      return MESSAGE_OVERHEAD_BYTES + entriesBytes(message.proposals);
    case 'installSnapshot':
      return encodeBatch([message]).length;
    default:
      return MESSAGE_OVERHEAD_BYTES;
  }
}

function entriesBytes(entries: readonly Proposal[]): number {
  return entries.reduce((sum, { data }) => sum + ENTRY_OVERHEAD_BYTES + data.length, 0);
}

/** Encodes messages that all go from one member to one other. */
export function encodeBatch(
  messages: readonly Message[],
  syncedIndex?: number,
  history?: History,
): Uint8Array {
  assert(messages[0] !== undefined, 'a batch is not empty');
  const { from, to } = messages[0];
  const mapped = messages.map((message) => {
    assert(message.from === from && message.to === to, 'a batch has one sender and one receiver');
    return messageToProto(message);
  });
  const batch = { crc: 0, from, to, messages: mapped, syncedIndex, history };
  return sealFrame(proto.Batch.encodePooled(batch, 0, framePool));
}

/** A copy of an encoded batch, for another receiver. */
export function readdressBatch(frame: Uint8Array, to: MemberId): Uint8Array {
  assert(frame[RECEIVER_AT - 1] === RECEIVER_TAG, 'the receiver follows the sender');
  const copy = framePool(frame.length);
  copy.set(frame);
  // An ID's digits are big-endian, and protobuf is little-endian.
  const id = copy.subarray(RECEIVER_AT, RECEIVER_AT + 8);
  writeHexId(id, 0, to);
  id.reverse();
  return sealFrame(copy);
}

/** Encodes data that the application of one member sends to that of another (N10). */
export function encodeApplication(from: MemberId, to: MemberId, data: Uint8Array): Uint8Array {
  assert(data.length > 0, 'application data is not empty');
  return sealFrame(proto.Batch.encode({ crc: 0, from, to, application: data }));
}

/** Decodes a batch. Entries are copied (R94); application data is a view on the frame. */
export function decodeBatch(frame: Uint8Array): DecodedBatch {
  const batch = proto.Batch.decode(openFrame(frame), BATCH_DECODING);
  const { from, to, messages, application, syncedIndex, history } = batch;
  return {
    from,
    to,
    messages: messages.map((each) => messageFromProto(each, from, to)),
    application,
    ...(syncedIndex !== undefined && { syncedIndex }),
    ...(history !== undefined && { history }),
  };
}

/** Encodes a summary that travels outside of peer links. */
export function encodeHistory(history: History): Uint8Array {
  return proto.History.encode(history);
}

/** The inverse of {@link encodeHistory}. */
export function decodeHistory(bytes: Uint8Array): History {
  return proto.History.decode(bytes, BATCH_DECODING);
}

/** Checks the size and the checksum, and returns the bytes after the checksum. */
export function openFrame(frame: Uint8Array): Uint8Array {
  const { frameBytesMax } = RAFT_LIMITS;
  if (frame.length > frameBytesMax) {
    throw new RangeError(
      `Raft frame of ${frame.length} bytes exceeds the limit of ${frameBytesMax}`,
    );
  }
  if (frame.length < CRC_BYTES || frame[0] !== CRC_TAG) {
    throw new RangeError('Raft frame does not start with a checksum');
  }
  const content = plainBytes(frame, CRC_BYTES);
  if (viewOf(frame).getUint32(1, true) !== crc32(content)) {
    throw new RangeError('Raft frame has a checksum mismatch');
  }
  return content;
}

/** Fills in the checksum of a frame that was encoded with `crc: 0`. */
export function sealFrame(frame: Uint8Array): Uint8Array {
  assert(frame[0] === CRC_TAG, 'a frame starts with its checksum');
  viewOf(frame).setUint32(1, crc32(frame.subarray(CRC_BYTES)), true);
  return frame;
}

/** Decodes untrusted text for logs and addresses: truncated, and printable ASCII only. */
export function plainText(bytes: Uint8Array): string {
  const isPlain = (byte: number): boolean => byte >= 0x20 && byte < 0x7f;
  const chars = Array.from(bytes.subarray(0, TEXT_BYTES_MAX), (byte) =>
    isPlain(byte) ? String.fromCharCode(byte) : '?',
  );
  return chars.join('');
}
