/**
 * Frames of a link that carries a snapshot (T11): the messages of raft.proto from `SnapshotFrame`
 * on. A frame holds one chunk, so its checksum is the chunk's. Anything malformed throws a
 * `RangeError`, upon which the link closes (R93).
 */
import { assertNever } from '../../base/assert';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { SnapshotMeta, Term } from '../core';
import { openFrame, plainText, sealFrame } from './codec';
import { readSnapshot, snapshotBytes, writeSnapshot } from './message-codec';
import { counterBytes, nestedBytes, type WireReader, WireWriter } from './wire-bytes';

/** Says what follows; the first frame after the hellos. */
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
  /** The checksum of all payloads up to and with this one: shows order and loss. */
  readonly hash: number;
  readonly payload: Uint8Array;
}

/** All chunks were sent. */
export interface SnapshotTrailer {
  readonly kind: 'trailer';
  readonly chunkCount: number;
  readonly hash: number;
}

/** The receiver has every chunk below `nextSequence`; also said as a sign of life. */
export interface SnapshotAck {
  readonly kind: 'ack';
  readonly nextSequence: number;
}

/** How a stream ended, as the receiver says. */
export type SnapshotEndResult = 'complete' | 'unneeded' | 'refused';

/** The receiver's last frame. */
export interface SnapshotEnd {
  readonly kind: 'end';
  readonly result: SnapshotEndResult;
  readonly reason: string;
}

/** What travels on the link. */
export type SnapshotFrame =
  SnapshotHeader | SnapshotChunk | SnapshotTrailer | SnapshotAck | SnapshotEnd;

const CRC_BYTES = 5;
const FIXED32_BYTES = 5;
const ID_BYTES = 9;
const BODY_FIELD = { header: 2, chunk: 3, trailer: 4, ack: 5, end: 6 } as const;
const RESULTS: readonly SnapshotEndResult[] = ['complete', 'unneeded', 'refused'];

/** Encodes a frame. */
export function encodeSnapshotFrame(frame: SnapshotFrame): Uint8Array {
  const body = bodyBytes(frame);
  const field = BODY_FIELD[frame.kind];
  const writer = new WireWriter(CRC_BYTES + nestedBytes(field, body));
  writer.fixed32(1, 0);
  writer.nested(field, body);
  writeFields(writer, frame);
  return sealFrame(writer);
}

/** Decodes a frame; payloads are views on it. */
export function decodeSnapshotFrame(bytes: Uint8Array): SnapshotFrame {
  const reader = openFrame(bytes);
  let frame: SnapshotFrame | undefined;
  while (reader.next()) {
    if (frame !== undefined) throw new RangeError('Cannot decode a snapshot frame of two kinds');
    frame = readFrame(reader);
  }
  if (frame === undefined) throw new RangeError('Cannot decode a snapshot frame without a kind');
  return frame;
}

function dataBytes(data: Uint8Array): number {
  return data.length === 0 ? 0 : nestedBytes(1, data.length);
}

function bodyBytes(frame: SnapshotFrame): number {
  switch (frame.kind) {
    case 'header': {
      const meta = nestedBytes(4, snapshotBytes(frame.meta));
      return 2 * ID_BYTES + counterBytes(frame.term) + meta + dataBytes(frame.state);
    }
    case 'chunk':
      return counterBytes(frame.sequence) + FIXED32_BYTES + dataBytes(frame.payload);
    case 'trailer':
      return counterBytes(frame.chunkCount) + FIXED32_BYTES;
    case 'ack':
      return counterBytes(frame.nextSequence);
    case 'end':
      return counterBytes(RESULTS.indexOf(frame.result)) + dataBytes(utf8(frame.reason));
    default:
      return assertNever(frame);
  }
}

function writeFields(writer: WireWriter, frame: SnapshotFrame): void {
  switch (frame.kind) {
    case 'header':
      writer.id(1, frame.snapshotId);
      writer.id(2, frame.clusterId);
      writer.counter(3, frame.term);
      writer.nested(4, snapshotBytes(frame.meta));
      writeSnapshot(writer, frame.meta);
      writer.data(5, frame.state);
      break;
    case 'chunk':
      writer.counter(1, frame.sequence);
      writer.fixed32(2, frame.hash);
      writer.data(3, frame.payload);
      break;
    case 'trailer':
      writer.counter(1, frame.chunkCount);
      writer.fixed32(2, frame.hash);
      break;
    case 'ack':
      writer.counter(1, frame.nextSequence);
      break;
    case 'end':
      writer.counter(1, RESULTS.indexOf(frame.result));
      writer.data(2, utf8(frame.reason));
      break;
    default:
      assertNever(frame);
  }
}

function readFrame(reader: WireReader): SnapshotFrame {
  switch (reader.field) {
    case BODY_FIELD.header:
      return readHeader(reader);
    case BODY_FIELD.chunk: {
      const { first, second, data } = readNumbers(reader);
      return { kind: 'chunk', sequence: first, hash: second, payload: data };
    }
    case BODY_FIELD.trailer: {
      const { first, second } = readNumbers(reader);
      return { kind: 'trailer', chunkCount: first, hash: second };
    }
    case BODY_FIELD.ack:
      return { kind: 'ack', nextSequence: readNumbers(reader).first };
    case BODY_FIELD.end:
      return readEnd(reader);
    default:
      throw new RangeError(`Cannot decode a snapshot frame: received field ${reader.field}`);
  }
}

function readHeader(reader: WireReader): SnapshotHeader {
  const outer = reader.enter();
  let [snapshotId, clusterId] = [NO_ID, NO_ID];
  let term = 0;
  let meta: SnapshotMeta | undefined;
  let state = new Uint8Array(0);
  while (reader.next()) {
    if (reader.field === 1) snapshotId = reader.id();
    else if (reader.field === 2) clusterId = reader.id();
    else if (reader.field === 3) term = reader.counter();
    else if (reader.field === 4) meta = readSnapshot(reader);
    else if (reader.field === 5) state = reader.data().slice();
    else reader.skip();
  }
  reader.leave(outer);
  if (meta === undefined || meta.index === 0 || meta.confState.voters.length === 0) {
    throw new RangeError('Cannot decode a snapshot: it does not say what it stands for');
  }
  return { kind: 'header', snapshotId, clusterId, term: term as Term, meta, state };
}

/** Fields of a chunk, a trailer or an ack: a counter, a hash, a payload. */
function readNumbers(reader: WireReader): { first: number; second: number; data: Uint8Array } {
  const outer = reader.enter();
  const fields = { first: 0, second: 0, data: new Uint8Array(0) };
  while (reader.next()) {
    if (reader.field === 1) fields.first = reader.counter();
    else if (reader.field === 2) fields.second = reader.fixed32();
    else if (reader.field === 3) fields.data = reader.data() as Uint8Array<ArrayBuffer>;
    else reader.skip();
  }
  reader.leave(outer);
  return fields;
}

function readEnd(reader: WireReader): SnapshotEnd {
  const outer = reader.enter();
  let number = 0;
  let reason = '';
  while (reader.next()) {
    if (reader.field === 1) number = reader.counter();
    else if (reader.field === 2) reason = plainText(reader.data());
    else reader.skip();
  }
  reader.leave(outer);
  const result = RESULTS[number];
  if (result === undefined) {
    throw new RangeError(`Cannot decode the end of a snapshot: received ${String(number)}`);
  }
  return { kind: 'end', result, reason };
}
