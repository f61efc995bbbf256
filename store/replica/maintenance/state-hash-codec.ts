/** The state hashes that members exchange (`state-hash.proto`). */
import type { HashPoint } from '../../state';
import { StateHashes, type Point } from './generated/state-hash';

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
  return StateHashes.encode({
    points: points.map(({ index, hash }) => ({ index, hash: Buffer.from(hash, 'hex') })),
    isQuestion,
  });
}

/** Throws a `RangeError` for a malformed frame. Unknown fields are skipped. */
export function decodeSaidHashes(bytes: Uint8Array): SaidHashes {
  const { points, isQuestion } = StateHashes.decode(bytes, { childrenMax: POINTS_MAX });
  return { points: points.map(pointFromProto), isQuestion };
}

function pointFromProto({ index, hash }: Point): HashPoint {
  if (hash.length !== HASH_BYTES) {
    throw new RangeError(
      `Invalid state hash: expected ${HASH_BYTES} bytes, received ${hash.length}`,
    );
  }
  return { index, hash: Buffer.from(hash).toString('hex') };
}
