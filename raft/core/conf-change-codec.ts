/**
 * The bytes of a {@link ConfChange} in an entry (`conf-change.proto`). Every member must read the
 * same change from them, so an unknown field is an error.
 */
import { RAFT_LIMITS } from '../limits';
import type { ConfChange } from './conf-change';
import * as proto from './generated/conf-change';

/** The data of an entry of kind `confChange`. */
export function encodeConfChange(change: ConfChange): Uint8Array {
  return proto.ConfChange.encode(change);
}

/** Reads the data of an entry; throws a `RangeError` if it is malformed. */
export function decodeConfChange(data: Uint8Array): ConfChange {
  return proto.ConfChange.decode(data, {
    copiesBytes: true,
    childrenMax: RAFT_LIMITS.memberChangesMax,
    rejectsUnknownFields: () => true,
  });
}
