/**
 * The state as the commands of one batch see it: the stored one, with what earlier commands of the
 * same batch changed. Each command is a {@link WriteTxn} on top of it. At the end, `finish` adds
 * what is written once per batch: the tables, the journal and `applied` (S1). Pure and synchronous:
 * records go out through a sink.
 */
import { assert } from '../../base/assert';
import { addHash128, subtractHash128, type Hash128 } from '../../base/encoding/hash128';
import type { MemberTable } from '../../raft/service/member-table';
import type { Alarms } from '../alarm';
import type { AuthStep, AuthTable } from '../auth';
import type { KeyRange, KeyValue, Revision, WatchEvent } from '../kv';
import { putAlarms } from './alarm-record';
import { authDifferences, type AuthRecord } from './auth-record';
import { RecordWriter, type RecordSink } from './checked-record';
import { putJournal } from './journal';
import type { Version } from './key-index/index-reader';
import type { KeyIndex } from './key-index/key-index';
import { leaseKey, memberKey, sessionKey } from './keyspace';
import { putLease, type LeaseRecord } from './lease-record';
import { putMember, putRemovedMember } from './member-record';
import { putApplied, type AppliedRecord, type Configuration } from './meta';
import type { RecordCache } from './record-cache';
import type { ReplacedSession, SessionTable } from './session-table';
import { addToStateHash, removeFromStateHash } from './state-hash';
import { TableSums } from './table-sums';

/** The state before the batch. The index, the cache and the sessions change in place. */
export interface StateSource {
  readonly index: KeyIndex;
  /** Gets a copy of each change. */
  readonly cache?: RecordCache;
  readonly leases: Pick<ReadonlyMap<string, LeaseRecord>, 'get'>;
  readonly members: MemberTable;
  readonly alarms: Alarms;
  readonly auth: AuthTable;
  readonly sessions: SessionTable;
}

/** The change of one key. */
export interface StagedEvent {
  readonly sub: number;
  readonly record: Uint8Array;
  readonly replaced: Version | undefined;
  /** The previous pair is read only if a watch wants it. */
  readonly event: Omit<WatchEvent, 'previous'> & { previous: KeyValue | undefined };
}

/** One revision of the batch. */
export interface StagedRevision {
  readonly revision: Revision;
  readonly changeCount: number;
  /** In order. They lack the keys of `deletedRanges`. */
  readonly events: readonly StagedEvent[];
  /** What was deleted by one record each. */
  readonly deletedRanges: readonly KeyRange[];
}

/** Encoders that live as long as the store, so that their buffers are reused. */
export interface Encoders {
  readonly writer: RecordWriter;
  /** Only for changes, since a slab stays while a watch holds one of its events (R94). */
  readonly changes: RecordWriter;
}

/** Creates the encoders for one store. */
export function makeEncoders(): Encoders {
  return { writer: new RecordWriter(), changes: new RecordWriter() };
}

type CountingSink = RecordSink & { readonly length: number };

/** The stored state and the batch's changes to it. */
export class StagedState {
  readonly encoders: Encoders;
  readonly sink: CountingSink;
  readonly index: KeyIndex;
  readonly cache: RecordCache | undefined;
  readonly sessions: SessionTable;
  readonly revisions: StagedRevision[] = [];
  readonly #source: StateSource;
  readonly #base: AppliedRecord;
  /** The state hash without the keys. */
  readonly #tablesHash: Hash128;
  readonly #replacedSessions: ReplacedSession[] = [];
  /** The leases that the batch changed, if any, as they are now. */
  changedLeases: Map<string, LeaseRecord | undefined> | undefined;
  revision: Revision;
  compactRevision: Revision;
  /** The size of the stored records that commands have read or return, or its equal in work. */
  readBytes = 0;
  /** What the batch's puts and tables add to the state's size. */
  grownBytes = 0;
  /** How much the records of all tables but the sessions have grown, or shrunk. */
  tableGrowthBytes = 0;
  members: MemberTable;
  alarms: Alarms;
  auth: AuthTable;
  /** The changes that led to `auth`, in order. */
  readonly authSteps: AuthStep[] = [];
  /** The auth table that the sink and the state hash have. */
  #writtenAuth: AuthTable;

  constructor(applied: AppliedRecord, source: StateSource, encoders: Encoders, sink: CountingSink) {
    this.#base = applied;
    this.#source = source;
    this.sink = sink;
    this.encoders = encoders;
    this.index = source.index;
    this.cache = source.cache;
    this.#tablesHash = applied.stateHash.slice();
    subtractHash128(this.#tablesHash, source.index.hash);
    this.revision = applied.revision;
    this.compactRevision = applied.compactRevision;
    this.members = source.members;
    this.alarms = source.alarms;
    this.auth = source.auth;
    this.#writtenAuth = this.auth;
    this.sessions = source.sessions;
  }

  /** The record of a change that this batch has staged, and the engine therefore lacks. */
  readonly unwritten = (main: number, sub: number): Uint8Array | undefined => {
    if (main <= this.#base.revision) return undefined;
    const { events } = this.revisions[main - this.#base.revision - 1] as StagedRevision;
    const found = events[sub]?.sub === sub ? events[sub] : events.find((each) => each.sub === sub);
    return found?.record;
  };

  lease(leaseId: string): LeaseRecord | undefined {
    const changed = this.changedLeases;
    return (changed?.has(leaseId) === true ? changed : this.#source.leases).get(leaseId);
  }

  setLease(leaseId: string, lease: LeaseRecord | undefined): void {
    (this.changedLeases ??= new Map()).set(leaseId, lease);
  }

  /** The state hash, also in the middle of a batch. Writes changed users and sessions. */
  stateHash(): Hash128 {
    if (this.auth !== this.#writtenAuth) this.#writeAuth();
    this.sessions.writeChanges(
      this.encoders.writer,
      this.sink,
      this.#tablesHash,
      this.#replacedSessions,
    );
    const stateHash = this.#tablesHash.slice();
    addHash128(stateHash, this.index.hash);
    return stateHash;
  }

  /** Writes the once-per-batch records, and returns the `applied` record of the last entry. */
  finish(index: number, term: number, configuration: Configuration): AppliedRecord {
    assert(term >= this.#base.term, 'the term of applied entries never falls', { term });
    const stateHash = this.stateHash();
    const tablesCrc = this.#writeTables();
    this.grownBytes += Math.max(0, this.tableGrowthBytes);
    const { writer } = this.encoders;
    const { revision, compactRevision } = this;
    const link = putJournal(writer, this.sink, {
      firstIndex: this.#base.index + 1,
      lastIndex: index,
      lastTerm: term,
      revisionAfter: revision,
      changeCount: this.sink.length,
      previousLink: this.#base.link,
    });
    const applied = {
      index,
      term,
      revision,
      compactRevision,
      stateHash,
      tablesCrc,
      link,
      configuration,
    };
    putApplied(writer, this.sink, applied);
    return applied;
  }

  /**
   * Writes what takes the tables back to before this batch, whether they have it or not. Valid from
   * `finish` until the source advances.
   */
  undoTables(sink: RecordSink): void {
    const source = this.#source;
    const writer = new RecordWriter();
    for (const leaseId of this.changedLeases?.keys() ?? []) {
      const old = source.leases.get(leaseId);
      if (old === undefined) sink.delete(leaseKey(leaseId));
      else putLease(writer, sink, old);
    }
    for (const each of authDifferences(writer, source.auth, this.auth)) {
      if (each.old !== undefined) sink.put(each.old.engineKey, each.old.engineValue);
      else if (each.new !== undefined) sink.delete(each.new.engineKey);
    }
    if (this.members !== source.members || this.alarms !== source.alarms) {
      const remove = (key: Uint8Array): void => sink.delete(key);
      putMembersAndAlarms(writer, { put: remove, delete: remove }, this);
      putMembersAndAlarms(writer, sink, source);
    }
    for (const [sessionId, value] of this.#replacedSessions.toReversed()) {
      if (value === undefined) sink.delete(sessionKey(sessionId));
      else sink.put(sessionKey(sessionId), value);
    }
  }

  /** Writes the changed leases, members and alarms, and returns their new `tablesCrc`. */
  #writeTables(): number {
    const source = this.#source;
    const { writer } = this.encoders;
    const hasOthers = this.members !== source.members || this.alarms !== source.alarms;
    if (this.changedLeases === undefined && !hasOthers) return this.#base.tablesCrc;
    const before = new TableSums();
    const after = new TableSums();
    for (const [leaseId, lease] of this.changedLeases ?? []) {
      const old = source.leases.get(leaseId);
      if (old !== undefined) putLease(writer, before, old);
      if (lease === undefined) this.sink.delete(leaseKey(leaseId));
      else for (const sink of [this.sink, after]) putLease(writer, sink, lease);
    }
    if (hasOthers) {
      this.#writeMembers();
      putAlarms(writer, this.sink, source.alarms, this.alarms);
      putMembersAndAlarms(writer, before, source);
      putMembersAndAlarms(writer, after, this);
    }
    this.tableGrowthBytes += after.bytes - before.bytes;
    return (this.#base.tablesCrc - before.crc + after.crc) >>> 0;
  }

  #writeAuth(): void {
    for (const each of authDifferences(this.encoders.writer, this.#writtenAuth, this.auth)) {
      this.tableGrowthBytes += recordBytes(each.new) - recordBytes(each.old);
      if (each.old !== undefined) removeFromStateHash(this.#tablesHash, each.old);
      if (each.new !== undefined) {
        addToStateHash(this.#tablesHash, each.new);
        this.sink.put(each.new.engineKey, each.new.engineValue);
      } else if (each.old !== undefined) this.sink.delete(each.old.engineKey);
    }
    this.#writtenAuth = this.auth;
  }

  #writeMembers(): void {
    const before = this.#source.members;
    const { members, removed } = this.members;
    const { writer } = this.encoders;
    for (const [memberId, member] of members) {
      if (before.members.get(memberId) !== member) putMember(writer, this.sink, member);
    }
    for (const [memberId, member] of removed) {
      if (before.removed.has(memberId)) continue;
      this.sink.delete(memberKey(memberId));
      putRemovedMember(writer, this.sink, member);
    }
  }
}

function recordBytes(record: AuthRecord | undefined): number {
  return record === undefined ? 0 : record.engineKey.length + record.engineValue.length;
}

function putMembersAndAlarms(
  writer: RecordWriter,
  sink: RecordSink,
  { members, alarms }: Pick<StateSource, 'members' | 'alarms'>,
): void {
  for (const member of members.members.values()) putMember(writer, sink, member);
  for (const member of members.removed.values()) putRemovedMember(writer, sink, member);
  putAlarms(writer, sink, [], alarms);
}
