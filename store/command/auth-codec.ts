/** Users, roles and callers as bytes of the log (`store.proto`), by hand as in `codec.ts`. */
import { copyBytes } from '../../base/encoding/bytes';
import type { ProtoWriter } from '../../base/encoding/proto-writer';
import type { ProtoReader } from '../../base/encoding/protobuf';
import { NOBODY, type AuthChange, type Caller, type PermissionKind } from '../auth';
import type { RangeOrKey } from '../key-range';
import { readRange, writeRange } from './txn-codec';

/** The field of a change of users in a command. */
export const AUTH_FIELD = 41;
/** The field of who asked. */
export const CALLER_FIELD = 42;

/** By their numbers, from 1 on. */
const KINDS = [
  'enable',
  'disable',
  'userAdd',
  'userDelete',
  'userChangePassword',
  'userGrantRole',
  'userRevokeRole',
  'roleAdd',
  'roleDelete',
  'roleGrantPermission',
  'roleRevokePermission',
] as const satisfies readonly AuthChange['kind'][];
const PERMISSIONS = ['read', 'write', 'readWrite'] as const satisfies readonly PermissionKind[];

/** What a change may have; its kind decides what is there. */
interface Fields {
  readonly user?: string;
  readonly role?: string;
  readonly passwordHash?: string;
  readonly tokenSecret?: string;
  readonly range?: RangeOrKey;
  readonly permission?: { readonly kind: PermissionKind; readonly range: RangeOrKey };
}

/** Writes a change. */
export function writeAuthChange(writer: ProtoWriter, change: AuthChange): void {
  const fields = change as Fields;
  const { user = '', role = '', passwordHash = '', tokenSecret = '', permission } = fields;
  const range = fields.range ?? permission?.range;
  writer.message(AUTH_FIELD, (nested) => {
    nested.counter(1, KINDS.indexOf(change.kind) + 1);
    nested.text(2, user).text(3, role).text(4, passwordHash).text(5, tokenSecret);
    if (range !== undefined) nested.message(6, (each) => writeRange(each, range));
    if (permission !== undefined) nested.counter(7, PERMISSIONS.indexOf(permission.kind) + 1);
  });
}

/** Reads a change, which keeps nothing of the input (R94); a `RangeError` for an unknown one. */
export function readAuthChange(reader: ProtoReader): AuthChange {
  let number = 0;
  let [user, role, passwordHash, tokenSecret] = ['', '', '', ''];
  let range: RangeOrKey = { key: new Uint8Array(0) };
  let permission = 0;
  while (reader.next()) {
    if (reader.field === 1) number = reader.counter();
    else if (reader.field === 2) user = reader.text();
    else if (reader.field === 3) role = reader.text();
    else if (reader.field === 4) passwordHash = reader.text();
    else if (reader.field === 5) tokenSecret = reader.text();
    else if (reader.field === 6) range = copyRange(readRange(reader.message()));
    else if (reader.field === 7) permission = reader.counter();
    else reader.refuse('a change of users or roles');
  }
  const kind = KINDS[number - 1];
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
    case 'roleGrantPermission': {
      const allowed = PERMISSIONS[permission - 1];
      if (allowed === undefined) break;
      return { kind, role, permission: { kind: allowed, range } };
    }
    case 'roleRevokePermission':
      return { kind, role, range };
    case undefined:
  }
  throw new RangeError(
    `Cannot decode a change of users or roles: received kind ${number}, permission ${permission}`,
  );
}

/** Writes who asked. */
export function writeCaller(writer: ProtoWriter, { user, authRevision }: Caller): void {
  writer.message(CALLER_FIELD, (nested) => nested.text(1, user).counter(2, authRevision));
}

/** Reads who asked. */
export function readCaller(reader: ProtoReader): Caller {
  let { user, authRevision } = NOBODY;
  while (reader.next()) {
    if (reader.field === 1) user = reader.text();
    else if (reader.field === 2) authRevision = reader.counter();
    else reader.refuse('a caller');
  }
  return { user, authRevision };
}

function copyRange(range: RangeOrKey): RangeOrKey {
  if ('key' in range) return { key: copyBytes(range.key) };
  return { start: copyBytes(range.start), end: range.end && copyBytes(range.end) };
}
