/** What members say to each other about their states (`state-hash.proto`), by hand. */
import { ProtoWriter } from '../../../base/encoding/proto-writer';
import { ProtoReader } from '../../../base/encoding/protobuf';
import type { HashPoint } from '../../state';

/** Hashes of the sender's state. */
export interface SaidHashes {
  readonly points: readonly HashPoint[];
  /** The sender asks for the receiver's at the same indexes. */
  readonly isQuestion: boolean;
}

const HASH_BYTES = 16;
const POINTS_MAX = 16;

/** The bytes of a frame. */
export function encodeSaidHashes({ points, isQuestion }: SaidHashes): Uint8Array {
  const writer = new ProtoWriter();
  for (const { index, hash } of points) {
    writer.message(1, (nested) => nested.counter(1, index).bytes(2, Buffer.from(hash, 'hex')));
  }
  return writer.flag(2, isQuestion).take();
}

/** Reads them; throws a `RangeError` for what is no such frame. Fields of later versions pass. */
export function decodeSaidHashes(bytes: Uint8Array): SaidHashes {
  const reader = new ProtoReader(bytes);
  const points: HashPoint[] = [];
  let isQuestion = false;
  while (reader.next()) {
    if (reader.field === 1) points.push(readPoint(reader.message()));
    else if (reader.field === 2) isQuestion = reader.flag();
    else reader.skip();
  }
  if (points.length > POINTS_MAX) {
    throw new RangeError(`Cannot decode state hashes as they are too many: ${points.length}`);
  }
  return { points, isQuestion };
}

function readPoint(reader: ProtoReader): HashPoint {
  let index = 0;
  let hash: Uint8Array = new Uint8Array(0);
  while (reader.next()) {
    if (reader.field === 1) index = reader.counter();
    else if (reader.field === 2) hash = reader.bytes();
    else reader.skip();
  }
  if (hash.length !== HASH_BYTES) {
    throw new RangeError(`Cannot decode a state hash but of 16 bytes: received ${hash.length}`);
  }
  return { index, hash: Buffer.from(hash).toString('hex') };
}
