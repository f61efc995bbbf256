/**
 * The bytes of a {@link ConfChange} in an entry (`conf-change.proto`). Every member must read the
 * same change from them, so an unknown field is an error.
 */
import { RAFT_LIMITS } from '../limits';
import type { ConfChange } from './conf-change';
import * as proto from './generated/conf-change';

/** The data of an entry of kind `confChange`; throws a `RangeError` if a field is missing. */
export function encodeConfChange(change: ConfChange): Uint8Array {
  // An absent field would decode as its zero value: `addVoter`, or leaving joint consensus.
  requireFields(change, ['transition', 'changes']);
  for (const each of change.changes) requireFields(each, ['kind', 'memberId']);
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

function requireFields<T>(value: T, names: readonly (keyof T & string)[]): void {
  const missing = names.find((name) => value[name] === undefined);
  if (missing !== undefined) throw new RangeError(`Invalid ConfChange: ${missing} is missing`);
}
