/** Turns the records of a keelson snapshot into the buckets that `etcd-state.ts` describes. */
import { assert } from '../../base/assert';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { hexIdToBytes } from '../../base/encoding/hex-id';
import { writeU64 } from '../../base/encoding/safe-integer';
import { shownAlarms, type Alarm as StoreAlarm } from '../../store/alarm';
import type { EngineEntry } from '../../store/engine';
import { ALARM_TYPES, recordPairBytes, writeRecordPair } from '../../store/etcd/proto';
import { toMessage } from '../../store/etcd/services/auth-calls';
import type { LogMarks } from '../../store/founding';
import { decodeAlarm, decodeAuth } from '../../store/mvcc';
import { decodeLease, decodeMember, NAMESPACE } from '../../store/mvcc';
import type { ChangeCursor, MemberRecord } from '../../store/mvcc';
import { recordedLogs } from '../../store/replica/membership/log-mark';
import type { BboltWriter } from './bbolt-writer';
import { Alarm, Lease, Role, User } from './generated/records';

type Pair = readonly [key: Uint8Array | string, value: Uint8Array];
type Buckets = Readonly<Record<string, readonly Pair[]>>;

const LOCATION = 'a snapshot';
/** The length of a put's key. That of a deletion has a mark more. */
const REVISION_BYTES = 17;
const SEPARATOR = 0x5f;
const DELETION_MARK = 0x74;

/** Writes one snapshot: its changes at once, and at the end what a member has in memory too. */
export class EtcdBuckets {
  readonly #writer: BboltWriter;
  readonly #compactRevision: number;
  readonly #leases: Pair[] = [];
  readonly #members = new Map<string, MemberRecord>();
  readonly #alarms: StoreAlarm[] = [];
  readonly #auth: EngineEntry[] = [];
  #lastMain = 0;

  constructor(writer: BboltWriter, compactRevision: number) {
    this.#writer = writer;
    this.#compactRevision = compactRevision;
  }

  /** Takes the records in the order of a snapshot. */
  add(record: EngineEntry, change: ChangeCursor | undefined): void {
    if (change !== undefined) {
      this.#addChange(change);
      return;
    }
    const { key, value } = record;
    switch (key[0] as number) {
      case NAMESPACE.lease: {
        const { leaseId: id, ttlSeconds: ttl, ...lease } = decodeLease(LOCATION, key, value);
        const elapsed = ttl - lease.remainingSeconds;
        this.#leases.push([hexIdToBytes(id), Lease.encode({ id, ttl, elapsed })]);
        return;
      }
      case NAMESPACE.member: {
        const member = decodeMember(LOCATION, key, value);
        this.#members.set(member.memberId, member);
        return;
      }
      case NAMESPACE.alarm:
        this.#alarms.push(decodeAlarm(LOCATION, key, value));
        return;
      case NAMESPACE.auth:
      case NAMESPACE.user:
      case NAMESPACE.role:
        this.#auth.push({ key: Buffer.from(key), value: Buffer.from(value) });
    }
  }

  /** The members' logs, after the last record. */
  logs(): LogMarks {
    return recordedLogs(this.#members.values());
  }

  /** Ends all buckets, after the last record. A restore fills those of the members. */
  finish(): void {
    const writer = this.#writer;
    const compacted = revisionKey(this.#compactRevision);
    // etcdutl takes the last record's revision for the store's, so --bump-revision could lower it.
    if (this.#lastMain < this.#compactRevision) {
      writer.add(Uint8Array.of(...compacted, DELETION_MARK), EMPTY_BYTES);
    }
    writer.endBucket('key');
    const compactions =
      this.#compactRevision > 0 ? ['scheduledCompactRev', 'finishedCompactRev'] : [];
    const buckets: Buckets = {
      meta: compactions.map((name) => [name, compacted]),
      lease: this.#leases,
      alarm: shownAlarms(this.#alarms, this.#members).map(alarmPair),
      ...authBuckets(this.#auth),
      cluster: [],
      members: [],
      members_removed: [],
    };
    for (const [name, pairs] of Object.entries(buckets)) {
      const entries = pairs.map(([key, value]) => ({ key: Buffer.from(key), value }));
      entries.sort((a, b) => a.key.compare(b.key));
      for (const { key, value } of entries) writer.add(key, value);
      writer.endBucket(name);
    }
  }

  #addChange(change: ChangeCursor): void {
    assert(change.kind !== 'deleteRange', 'a snapshot has a record for each deleted key');
    const keyBytes = change.kind === 'put' ? REVISION_BYTES : REVISION_BYTES + 1;
    const at = this.#writer.reserve(keyBytes, recordPairBytes(change));
    const { leaf } = this.#writer;
    writeRevision(leaf, at, change.main, change.sub);
    if (change.kind !== 'put') leaf[at + REVISION_BYTES] = DELETION_MARK;
    writeRecordPair(change, leaf, at + keyBytes);
    this.#lastMain = change.main;
  }
}

function alarmPair({ kind, memberId }: StoreAlarm): Pair {
  const type = kind === 'noSpace' ? ALARM_TYPES.NOSPACE : ALARM_TYPES.CORRUPT;
  return [Alarm.encode({ memberId, type }), EMPTY_BYTES];
}

/** Everything but the token secret. */
function authBuckets(records: readonly EngineEntry[]): Buckets {
  const auth = decodeAuth(LOCATION, records);
  const revision = Buffer.alloc(8);
  revision.writeBigUInt64BE(BigInt(auth.revision));
  const users = [...auth.users.values()].map(({ name, passwordHash, roles }): Pair => {
    const password = Buffer.from(passwordHash);
    const options = { noPassword: passwordHash === '' };
    return [name, User.encode({ name: Buffer.from(name), password, roles, options })];
  });
  const roles = [...auth.roles.values()].map(({ name, permissions }): Pair => {
    const role = { name: Buffer.from(name), permissions: permissions.map(toMessage) };
    return [name, Role.encode(role)];
  });
  return {
    auth: [
      ['authEnabled', Uint8Array.of(auth.isEnabled ? 1 : 0)],
      ['authRevision', revision],
    ],
    authUsers: users,
    authRoles: roles,
  };
}

function revisionKey(main: number): Uint8Array {
  const key = new Uint8Array(REVISION_BYTES);
  writeRevision(key, 0, main, 0);
  return key;
}

const revisionView = new DataView(new ArrayBuffer(REVISION_BYTES));
const revisionBytes = new Uint8Array(revisionView.buffer).fill(SEPARATOR);

/** A view on each target would cost more than the copy. */
function writeRevision(target: Uint8Array, at: number, main: number, sub: number): void {
  writeU64(revisionView, 0, main);
  writeU64(revisionView, 9, sub);
  target.set(revisionBytes, at);
}
