/**
 * Frames of a link that carries a snapshot (N11): the messages of raft.proto from `SnapshotFrame`
 * on. A frame holds one chunk, so its checksum is the chunk's. Anything malformed throws a
 * `RangeError`, upon which the link closes (R93).
 */
import { copyBytes, utf8 } from '../../base/encoding/bytes';
import { MessageBuffer } from '../../base/protobuf';
import type { SnapshotMeta, Term } from '../core';
import { openFrame, plainText, sealFrame } from './codec';
import * as proto from './generated/raft';
import { snapshotMetaFromProto, snapshotMetaToProto } from './message-codec';

/** Describes the snapshot; the first frame after the hellos. */
export interface SnapshotHeader {
  readonly kind: 'header';
  readonly snapshotId: string;
  readonly clusterId: string;
  /** The leader's term. */
  readonly term: Term;
  readonly meta: SnapshotMeta;
  /** The state machine's own header. */
  readonly state: Uint8Array;
}

/** A piece of the state. */
export interface SnapshotChunk {
  readonly kind: 'chunk';
  /** From 0, without a gap. */
  readonly sequence: number;
  /** The checksum of all payloads up to and including this one; detects reordering and loss. */
  readonly hash: number;
  readonly payload: Uint8Array;
  /** About how long all payloads are together. */
  readonly estimatedBytes?: number;
}

/** All chunks were sent. */
export interface SnapshotTrailer {
  readonly kind: 'trailer';
  readonly chunkCount: number;
  readonly hash: number;
}

/** The receiver has every chunk below `nextSequence`. Also sent as a keepalive. */
export interface SnapshotAck {
  readonly kind: 'ack';
  readonly nextSequence: number;
}

/** How a stream ended, as reported by the receiver. */
export type SnapshotEndResult = 'complete' | 'unneeded' | 'refused';

/** The receiver's last frame. */
export interface SnapshotEnd {
  readonly kind: 'end';
  readonly result: SnapshotEndResult;
  readonly reason: string;
}

/** Any frame that follows the hellos on a snapshot link. */
export type SnapshotFrame =
  SnapshotHeader | SnapshotChunk | SnapshotTrailer | SnapshotAck | SnapshotEnd;

/** More than a chunk's frame takes beside its payload. */
const CHUNK_OVERHEAD_BYTES = 128;

export function encodeSnapshotFrame(frame: SnapshotFrame): Uint8Array {
  const buffer = new MessageBuffer();
  if (frame.kind === 'chunk') buffer.reserve(frame.payload.length + CHUNK_OVERHEAD_BYTES);
  proto.SnapshotFrame.write(buffer, { crc: 0, body: bodyToProto(frame) });
  return sealFrame(buffer.take());
}

/** Decodes a frame; payloads are views on it. */
export function decodeSnapshotFrame(bytes: Uint8Array): SnapshotFrame {
  const { body } = proto.SnapshotFrame.decode(openFrame(bytes), {
    childrenMax: 1,
    rejectsUnknownFields: (type) => type === proto.SnapshotFrame,
  });
  if (body.kind === 'end') return { ...body, reason: plainText(body.reason) };
  if (body.kind !== 'header') return body;
  if (body.meta.index === 0 || body.meta.voters.length === 0) {
    throw new RangeError('Invalid SnapshotHeader: the index or the voters are missing');
  }
  return { ...body, meta: snapshotMetaFromProto(body.meta), state: copyBytes(body.state) };
}

function bodyToProto(frame: SnapshotFrame): proto.SnapshotFrame['body'] {
  if (frame.kind === 'header') return { ...frame, meta: snapshotMetaToProto(frame.meta) };
  if (frame.kind === 'end') return { ...frame, reason: utf8(frame.reason) };
  return frame;
}
