/**
 * Reads etcd's state from the buckets of its database. They are the same in etcd 3.4 to 3.6.
 *
 *   key                    u64 main · "_" · u64 sub · "t" for a deletion  →  KeyValue
 *   meta                   scheduledCompactRev, finishedCompactRev        →  a revision, as above
 *   lease                  u64 id                                         →  Lease
 *   auth                   authEnabled, authRevision                      →  u8, u64
 *   authUsers, authRoles   name                                           →  User, Role
 *   alarm                  Alarm                                          →  nothing
 *
 * Numbers are big-endian. Corruption throws a `RangeError`.
 */
import { createHash } from 'node:crypto';
import { hexIdToBytes } from '../../base/encoding/hex-id';
import { EMPTY_AUTH_TABLE, type AuthTable } from '../../store/auth';
import { ALARM_TYPES, KeyValue, PERMISSION_TYPES } from '../../store/etcd/proto';
import { fromMessage } from '../../store/etcd/services/auth-calls';
import type { Revision } from '../../store/kv';
import { STORE_LIMITS } from '../../store/limits';
import type { ForeignChange, ForeignState } from '../../store/state';
import type { Bbolt } from './bbolt';
import { Alarm, Lease, Role, User } from './generated/records';

/** What a database holds. */
export interface EtcdState extends ForeignState {
  /** The active alarms, such as `NOSPACE on member 8e9e05c52164694d`. */
  readonly alarms: readonly string[];
  readonly memberCount: number;
  /** By lease id, the part of the TTL that had elapsed when keelson wrote the record. */
  readonly notedSeconds: ReadonlyMap<string, number>;
}

const BUCKETS = ['key', 'meta', 'lease', 'auth', 'authUsers', 'authRoles', 'alarm'];
const REVISION_BYTES = 17;
const SEPARATOR = 0x5f;
const DELETION_MARK = 0x74;

/**
 * Reads all but the changes at once. `isStrict` also rejects what etcd tolerates but never writes,
 * such as missing buckets and revisions. Without a checksum, that is the only sign of damage.
 * Equal users and an equal `tokenSeed` give the same token secret.
 */
export function readEtcdState(database: Bbolt, isStrict: boolean, tokenSeed: string): EtcdState {
  const missing = (isStrict ? BUCKETS : ['key']).find((name) => !database.has(name));
  if (missing !== undefined) throw new RangeError(`the bucket "${missing}" is missing`);
  const meta = readSettings(database, 'meta');
  // etcd finishes a scheduled compaction when it starts.
  const compactions = [meta.get('scheduledCompactRev'), meta.get('finishedCompactRev')];
  const compactRevision = Math.max(0, ...compactions.map((at) => (at ? mainOf(at) : 0)));
  const last = database.lastKey('key');
  return {
    // If the last changes were deletions and are compacted, they have no records.
    revision: Math.max(1, compactRevision, last ? mainOf(last) : 0) as Revision,
    compactRevision: compactRevision as Revision,
    changes: readChanges(database, compactRevision, isStrict),
    refuse: (what) => new RangeError(what),
    ...readLeases(database),
    auth: readAuth(database, isStrict, tokenSeed),
    memberCount: [...database.entries('members')].length,
    alarms: [...database.entries('alarm')].map(({ key }) => {
      const { type, memberId } = Alarm.decode(key);
      const name = Object.entries(ALARM_TYPES).find(([, each]) => each === type)?.[0];
      return `${name ?? type} on member ${memberId}`;
    }),
  };
}

function* readChanges(
  database: Bbolt,
  compactRevision: number,
  isStrict: boolean,
): Generator<ForeignChange> {
  let last = { main: Math.max(1, compactRevision), sub: 0 };
  for (const { key: revision, value } of database.entries('key')) {
    const main = mainOf(revision);
    const sub = counterAt(revision, 9);
    // etcdutl's --bump-revision and keelson leave an empty record at the compact revision.
    if (value.length === 0 && main <= compactRevision) continue;
    if (main > compactRevision) {
      const isNext =
        main === last.main ? sub === last.sub + 1 : main === last.main + 1 && sub === 0;
      if (isStrict && !isNext) throw new RangeError(`changes before revision ${main} are missing`);
      last = { main, sub };
    }
    const pair = KeyValue.decode(value);
    const isDelete = revision.length > REVISION_BYTES;
    const { key, createRevision, modRevision, version } = pair;
    const isPut =
      modRevision === main && createRevision > 0 && createRevision <= main && version > 0;
    if (key.length === 0 || (isDelete ? version !== 0 : !isPut)) {
      throw new RangeError(`the record of revision ${main} is invalid`);
    }
    yield { main, sub, key, pair: isDelete ? undefined : pair };
  }
}

function readLeases(database: Bbolt): Pick<EtcdState, 'leases' | 'notedSeconds'> {
  const notedSeconds = new Map<string, number>();
  const ttls = new Map<string, number>();
  for (const { key, value } of database.entries('lease')) {
    const { id, ttl, elapsed } = Lease.decode(value);
    if (!key.equals(hexIdToBytes(id))) throw new RangeError(`lease ${id} is under another id`);
    ttls.set(id, Math.min(Math.max(1, ttl), STORE_LIMITS.leaseTtlSecondsMax));
    if (elapsed > 0) notedSeconds.set(id, elapsed);
  }
  return { leases: ttls, notedSeconds };
}

function readAuth(database: Bbolt, isStrict: boolean, tokenSeed: string): AuthTable {
  const users = readNamed(database, 'authUsers', User, (name, { password, roles, options }) => {
    // etcd 3.4 stores a new password of a user without one, but never accepts it.
    const passwordHash = options?.noPassword === true ? '' : Buffer.from(password).toString();
    return { name, passwordHash, roles };
  });
  const types: readonly number[] = Object.values(PERMISSION_TYPES);
  const roles = readNamed(database, 'authRoles', Role, (name, { permissions }) => {
    // etcd stores a permission of an unknown type, which grants nothing.
    const known = permissions.filter(({ permType }) => types.includes(permType));
    return { name, permissions: known.map(fromMessage) };
  });
  const settings = readSettings(database, 'auth');
  const flag = settings.get('authEnabled');
  const stored = settings.get('authRevision');
  const isKnown = settings.size === [flag, stored].filter(Boolean).length;
  if (isStrict && !(isKnown && /^(0[01])?$/.test(flag?.toString('hex') ?? ''))) {
    throw new RangeError('the authentication settings are invalid');
  }
  const isEnabled = flag?.[0] === 1;
  const revision = stored === undefined ? 0 : counterAt(stored, 0);
  if (!isEnabled && users.size + roles.size === 0 && revision <= 1) return EMPTY_AUTH_TABLE;
  // If the seed is public, the secret is still as hard to guess as the salts of the passwords.
  const secret = createHash('sha256').update(JSON.stringify([tokenSeed, ...users.values()]));
  const tokenSecret = isEnabled ? secret.digest('hex') : '';
  // Revision 1 stands for a table without records.
  return { isEnabled, revision: Math.max(2, revision), tokenSecret, users, roles };
}

function readNamed<Stored extends { readonly name: Uint8Array }, T>(
  database: Bbolt,
  bucket: string,
  type: { decode(bytes: Uint8Array): Stored },
  convert: (name: string, stored: Stored) => T,
): ReadonlyMap<string, T> {
  const named = new Map<string, T>();
  for (const { key, value } of database.entries(bucket)) {
    const stored = type.decode(value);
    if (!key.equals(stored.name)) throw new RangeError(`a record of ${bucket} has another name`);
    named.set(key.toString(), convert(key.toString(), stored));
  }
  return named;
}

function readSettings(database: Bbolt, bucket: string): ReadonlyMap<string, Buffer> {
  return new Map([...database.entries(bucket)].map(({ key, value }) => [key.toString(), value]));
}

/** The revision of a record of the bucket `key`. */
export function mainOf(revision: Buffer): Revision {
  const isMarked = revision[REVISION_BYTES] === DELETION_MARK;
  const isValid =
    revision[8] === SEPARATOR && revision.length === REVISION_BYTES + Number(isMarked);
  if (!isValid) throw new RangeError(`${revision.toString('hex', 0, 32)} is not a revision`);
  return counterAt(revision, 0) as Revision;
}

function counterAt(bytes: Buffer, offset: number): number {
  const value =
    bytes.length < offset + 8
      ? NaN
      : bytes.readUInt32BE(offset) * 2 ** 32 + bytes.readUInt32BE(offset + 4);
  if (!Number.isSafeInteger(value)) throw new RangeError('a revision is out of range');
  return value;
}
