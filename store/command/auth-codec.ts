/** Maps changes of users and roles to `AuthChange` of `store.proto`. */
import { copyBytes, EMPTY_BYTES } from '../../base/encoding/bytes';
import type { Given } from '../../base/protobuf';
import type { AuthChange } from '../auth';
import type { RangeOrKey } from '../key-range';
import type * as proto from './generated/store';
import { rangeFromProto } from './txn-codec';

/** Converts any kind of change to the single protobuf message that covers them all. */
export function authChangeToProto(change: AuthChange): Given<proto.AuthChange> {
  if (change.kind !== 'roleGrantPermission') return { action: change.kind, ...change };
  const { kind, role, permission } = change;
  return { action: kind, role, permission: permission.kind, range: permission.range };
}

/** The result keeps no reference to the input (R94). */
export function authChangeFromProto(change: proto.AuthChange): AuthChange {
  const { action: kind, user, role, passwordHash, tokenSecret, permission } = change;
  switch (kind) {
    case 'enable':
      return { kind, tokenSecret };
    case 'disable':
      return { kind };
    case 'userAdd':
    case 'userChangePassword':
      return { kind, user, passwordHash };
    case 'userDelete':
      return { kind, user };
    case 'userGrantRole':
    case 'userRevokeRole':
      return { kind, user, role };
    case 'roleAdd':
    case 'roleDelete':
      return { kind, role };
    case 'roleGrantPermission':
      if (permission === undefined)
        throw new RangeError('Invalid AuthChange: permission is missing');
      return { kind, role, permission: { kind: permission, range: copyRange(change) } };
    case 'roleRevokePermission':
      return { kind, role, range: copyRange(change) };
  }
}

function copyRange(change: proto.AuthChange): RangeOrKey {
  if (change.range === undefined) return { key: EMPTY_BYTES };
  const range = rangeFromProto(change.range);
  if ('key' in range) return { key: copyBytes(range.key) };
  return { start: copyBytes(range.start), end: range.end && copyBytes(range.end) };
}
