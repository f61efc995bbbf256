/** Turns the records of a keelson snapshot into the buckets that `etcd-state.ts` describes. */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { hexIdToBytes } from '../../../base/encoding/hex-id';
import { shownAlarms, type Alarm as StoreAlarm } from '../../../store/alarm';
import type { EngineEntry } from '../../../store/engine';
import { ALARM_TYPES, KeyValue, type Given } from '../../../store/etcd/proto';
import { toMessage } from '../../../store/etcd/services/auth-calls';
import type { LogMarks } from '../../../store/founding';
import { decodeAlarm, decodeAuth, decodeCurrent, decodeHistory } from '../../../store/mvcc';
import { decodeLease, decodeMember, decodeRevisionLog, NAMESPACE } from '../../../store/mvcc';
import type { MemberRecord } from '../../../store/mvcc';
import { recordedLogs } from '../../../store/replica/membership/log-mark';
import type { BucketSource } from './bbolt-writer';
import type { EntrySorter } from './entry-sorter';
import { Alarm, Lease, Role, User } from './generated/records';

type Pair = readonly [key: Uint8Array | string, value: Uint8Array];

const LOCATION = 'a snapshot';

/** Collects one snapshot. Key versions go to the sorter; a member has the rest in memory too. */
export class EtcdBuckets {
  readonly #sorter: EntrySorter;
  readonly #compactRevision: number;
  readonly #leases: Pair[] = [];
  readonly #members = new Map<string, MemberRecord>();
  readonly #alarms: StoreAlarm[] = [];
  readonly #auth: EngineEntry[] = [];
  #lastMain = 0;
  #encoded = new Uint8Array(0);

  constructor(sorter: EntrySorter, compactRevision: number) {
    this.#sorter = sorter;
    this.#compactRevision = compactRevision;
  }

  /** Leaves out what a compaction has yet to remove, since it may have removed a part. */
  async add({ key, value }: EngineEntry): Promise<void> {
    switch (key[0] as number) {
      case NAMESPACE.current: {
        const { keyValue, modSub } = decodeCurrent(LOCATION, key, value);
        return this.#addChange(keyValue.modRevision, modSub, '', this.#encode(keyValue));
      }
      case NAMESPACE.history: {
        const { keyValue, sub, supersededMain } = decodeHistory(LOCATION, key, value);
        if (supersededMain < this.#compactRevision) return;
        return this.#addChange(keyValue.modRevision, sub, '', this.#encode(keyValue));
      }
      case NAMESPACE.revisionLog: {
        const change = decodeRevisionLog(LOCATION, key, value);
        if (change.type === 'put' || change.main < this.#compactRevision) return;
        return this.#addChange(change.main, change.sub, 't', KeyValue.encode({ key: change.key }));
      }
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

  /** The buckets, after the last record. A restore fills those of the members. */
  async finish(): Promise<Record<string, BucketSource>> {
    const compacted = this.#compactRevision;
    // etcdutl takes the last record's revision for the store's, so --bump-revision could lower it.
    if (this.#lastMain < compacted) await this.#addChange(compacted, 0, 't', EMPTY_BYTES);
    const compactions = compacted > 0 ? ['scheduledCompactRev', 'finishedCompactRev'] : [];
    return {
      key: (purpose) => this.#sorter.batches(purpose),
      meta: bucketOf(compactions.map((name) => [name, revisionKey(compacted, 0, '')])),
      lease: bucketOf(this.#leases),
      alarm: bucketOf(shownAlarms(this.#alarms, this.#members).map(alarmPair)),
      ...authBuckets(this.#auth),
      cluster: bucketOf([]),
      members: bucketOf([]),
      members_removed: bucketOf([]),
    };
  }

  /** Valid until the next call. The sorter copies it, and new memory costs more than encoding. */
  #encode(pair: Given<KeyValue>): Uint8Array {
    return KeyValue.encodePooled(pair, 0, (size) => {
      if (size > this.#encoded.length) this.#encoded = new Uint8Array(2 * size);
      return this.#encoded.subarray(0, size);
    });
  }

  #addChange(main: number, sub: number, mark: '' | 't', value: Uint8Array): Promise<void> {
    this.#lastMain = Math.max(this.#lastMain, main);
    return this.#sorter.add(revisionKey(main, sub, mark), value);
  }
}

function alarmPair({ kind, memberId }: StoreAlarm): Pair {
  const type = kind === 'noSpace' ? ALARM_TYPES.NOSPACE : ALARM_TYPES.CORRUPT;
  return [Alarm.encode({ memberId, type }), EMPTY_BYTES];
}

/** Everything but the token secret. */
function authBuckets(records: readonly EngineEntry[]): Record<string, BucketSource> {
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
    auth: bucketOf([
      ['authEnabled', Uint8Array.of(auth.isEnabled ? 1 : 0)],
      ['authRevision', revision],
    ]),
    authUsers: bucketOf(users),
    authRoles: bucketOf(roles),
  };
}

function bucketOf(pairs: readonly Pair[]): BucketSource {
  const entries = pairs
    .map(([key, value]) => ({ key: Buffer.from(key), value: Buffer.from(value) }))
    .sort((a, b) => a.key.compare(b.key));
  return () => [entries];
}

function revisionKey(main: number, sub: number, mark: '' | 't'): Buffer {
  const key = Buffer.from(`........_........${mark}`, 'latin1');
  key.writeBigUInt64BE(BigInt(main), 0);
  key.writeBigUInt64BE(BigInt(sub), 9);
  return key;
}
