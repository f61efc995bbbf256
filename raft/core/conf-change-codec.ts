/**
 * The bytes of a {@link ConfChange} in an entry (conf-change.proto says the same). Every member
 * must read the same from them, so what this version does not know is an error and not skipped.
 */
import { ProtoWriter } from '../../base/encoding/proto-writer';
import { ProtoReader } from '../../base/encoding/protobuf';
import { NO_ID } from '../../base/encoding/hex-id';
import { RAFT_LIMITS } from '../limits';
import type { ConfChange, ConfChangeKind, ConfChangeTransition, MemberChange } from './conf-change';
import type { MemberId } from './types';

/** The number of each name is its place: append only. */
const TRANSITIONS: readonly ConfChangeTransition[] = ['auto', 'implicit', 'explicit'];
const KINDS: readonly ConfChangeKind[] = ['addVoter', 'addLearner', 'remove'];

/** The data of an entry of kind `confChange`. */
export function encodeConfChange(change: ConfChange): Uint8Array {
  const writer = new ProtoWriter();
  writer.counter(1, TRANSITIONS.indexOf(change.transition));
  for (const { kind, memberId } of change.changes) {
    writer.message(2, (nested) => nested.counter(1, KINDS.indexOf(kind)).id(2, memberId));
  }
  return writer.bytes(3, change.context).take();
}

/** Reads the data of an entry; a `RangeError` for what {@link encodeConfChange} never makes. */
export function decodeConfChange(data: Uint8Array): ConfChange {
  const reader = new ProtoReader(data, { isCopying: true });
  const changes: MemberChange[] = [];
  let transition: ConfChangeTransition = 'auto';
  let context: Uint8Array = new Uint8Array(0);
  while (reader.next()) {
    if (reader.field === 1) transition = nameOf(TRANSITIONS, reader.counter(), 'transition');
    else if (reader.field === 2) changes.push(readMemberChange(reader.message()));
    else if (reader.field === 3) context = reader.bytes();
    else reader.refuse('a configuration change');
  }
  if (changes.length > RAFT_LIMITS.memberChangesMax) {
    throw new RangeError(
      `Cannot decode a configuration change: received ${String(changes.length)} members`,
    );
  }
  return { transition, changes, context };
}

function readMemberChange(reader: ProtoReader): MemberChange {
  let kind: ConfChangeKind = 'addVoter';
  let memberId: string = NO_ID;
  while (reader.next()) {
    if (reader.field === 1) kind = nameOf(KINDS, reader.counter(), 'kind');
    else if (reader.field === 2) memberId = reader.id();
    else reader.refuse('a change of a member');
  }
  if (memberId === NO_ID) throw new RangeError('Cannot decode a change of a member without an id');
  return { kind, memberId: memberId as MemberId };
}

function nameOf<T extends string>(names: readonly T[], place: number, what: string): T {
  const name = names[place];
  if (name !== undefined) return name;
  throw new RangeError(`Cannot decode the ${what} of a change: received ${String(place)}`);
}
