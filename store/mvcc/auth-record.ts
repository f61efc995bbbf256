/**
 * The engine records of users, roles and auth settings. Only apply writes them, and the state hash
 * covers them. A store that never had a user or role has none.
 *
 *   key    60 ‖ "meta"    body   u8 isEnabled · varint revision · text tokenSecret
 *   key    61 ‖ name      body   text passwordHash · texts roles
 *   key    62 ‖ name      body   permissions: u8 kind · u8 form · bytes key · [bytes end]
 *
 * Texts and bytes are prefixed with their length, lists with their count. Form 1 is one key, 2 a
 * range, 3 a range to the end of all keys.
 */
import { copyBytes, utf8 } from '../../base/encoding/bytes';
import { EMPTY_AUTH_TABLE, NameMap } from '../auth';
import type { AuthTable, Permission, Role, User } from '../auth';
import { corrupt } from '../errors';
import { decodeBody, RecordWriter, type BodyReader } from './checked-record';
import { nameOfAuthKey, NAMESPACE } from './keyspace';

/** An encoded record. */
export interface AuthRecord {
  readonly engineKey: Uint8Array;
  readonly engineValue: Uint8Array;
}

const META = 'meta';
const KINDS = ['read', 'write', 'readWrite'] as const;
const FORMS = { key: 1, range: 2, toEnd: 3 } as const;

/** Yields the old and new encoding of each record that differs between two tables. */
export function* authDifferences(
  writer: RecordWriter,
  before: AuthTable,
  after: AuthTable,
): Generator<{ readonly old: AuthRecord | undefined; readonly new: AuthRecord | undefined }> {
  if (before === after) return;
  const isNew = before.revision === EMPTY_AUTH_TABLE.revision;
  yield { old: isNew ? undefined : metaRecord(writer, before), new: metaRecord(writer, after) };
  for (const name of NameMap.of(after.users).differingNames(before.users)) {
    const old = userRecord(writer, before.users.get(name));
    yield { old, new: userRecord(writer, after.users.get(name)) };
  }
  for (const name of NameMap.of(after.roles).differingNames(before.roles)) {
    const old = roleRecord(writer, before.roles.get(name));
    yield { old, new: roleRecord(writer, after.roles.get(name)) };
  }
}

/** The record of a role without permissions. */
export function emptyRoleRecord(name: string): AuthRecord {
  return roleRecord(new RecordWriter(), { name, permissions: [] }) as AuthRecord;
}

/** Checks and reads all records of the three namespaces. */
export function decodeAuth(
  location: string,
  records: Iterable<{ readonly key: Uint8Array; readonly value: Uint8Array }>,
): AuthTable {
  const reader = new AuthReader(location);
  for (const { key, value } of records) reader.add(key, value);
  return reader.table;
}

/** Checks and reads the records of the three namespaces, one at a time. */
export class AuthReader {
  readonly #location: string;
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, Role>();
  table: AuthTable = { ...EMPTY_AUTH_TABLE, users: this.#users, roles: this.#roles };

  constructor(location: string) {
    this.#location = location;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const location = this.#location;
    decodeBody(location, key, value, (body) => {
      const name = textOf(nameOfAuthKey(key));
      if (key[0] === NAMESPACE.user) this.#users.set(name, readUser(name, body));
      else if (key[0] === NAMESPACE.role) this.#roles.set(name, readRole(location, name, body));
      else this.table = { ...this.table, ...readMeta(body) };
    });
  }
}

function metaRecord(writer: RecordWriter, table: AuthTable): AuthRecord {
  writer.key(NAMESPACE.auth).raw(utf8(META)).body();
  writer.u8(table.isEnabled ? 1 : 0).varint(table.revision);
  return finished(writer.lengthAndRaw(utf8(table.tokenSecret)));
}

function userRecord(writer: RecordWriter, user: User | undefined): AuthRecord | undefined {
  if (user === undefined) return undefined;
  writer.key(NAMESPACE.user).raw(utf8(user.name)).body();
  writer.lengthAndRaw(utf8(user.passwordHash)).varint(user.roles.length);
  for (const role of user.roles) writer.lengthAndRaw(utf8(role));
  return finished(writer);
}

function roleRecord(writer: RecordWriter, role: Role | undefined): AuthRecord | undefined {
  if (role === undefined) return undefined;
  writer.key(NAMESPACE.role).raw(utf8(role.name)).body().varint(role.permissions.length);
  for (const { kind, range } of role.permissions) {
    writer.u8(KINDS.indexOf(kind) + 1);
    if ('key' in range) writer.u8(FORMS.key).lengthAndRaw(range.key);
    else if (range.end === undefined) writer.u8(FORMS.toEnd).lengthAndRaw(range.start);
    else writer.u8(FORMS.range).lengthAndRaw(range.start).lengthAndRaw(range.end);
  }
  return finished(writer);
}

function finished(writer: RecordWriter): AuthRecord {
  const { key, value } = writer.finish();
  return { engineKey: key, engineValue: value };
}

function readMeta(body: BodyReader): Pick<AuthTable, 'isEnabled' | 'revision' | 'tokenSecret'> {
  return { isEnabled: body.u8() === 1, revision: body.next(), tokenSecret: readText(body) };
}

function readUser(name: string, body: BodyReader): User {
  const passwordHash = readText(body);
  return { name, passwordHash, roles: readList(body, () => readText(body)) };
}

function readRole(location: string, name: string, body: BodyReader): Role {
  const permissions = readList(body, (): Permission => {
    const kind = KINDS[body.u8() - 1];
    if (kind === undefined) throw corrupt(location, `unknown permission type in role ${name}`);
    const form = body.u8();
    const start = copyBytes(body.raw(body.next()));
    if (form === FORMS.key) return { kind, range: { key: start } };
    const end = form === FORMS.range ? copyBytes(body.raw(body.next())) : undefined;
    return { kind, range: { start, end } };
  });
  return { name, permissions };
}

function readText(body: BodyReader): string {
  return textOf(body.raw(body.next()));
}

/** Preserves a leading byte order mark, which is part of the name. */
function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

function readList<T>(body: BodyReader, readItem: () => T): T[] {
  return Array.from({ length: body.next() }, readItem);
}
