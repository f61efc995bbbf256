/**
 * The state as the commands of one batch see it: what the engine holds, overlaid with what earlier
 * commands of the same batch changed. Each command is a {@link WriteTxn} on top of it; at the end
 * `finish` adds what is written once per batch: current column, leases, journal, applied (S1).
 * Pure and synchronous: the engine comes in as a look-up, changes go out through a sink.
 */
import { assert } from '../../base/assert';
import { addHash128, subtractHash128, type Hash128 } from '../../base/encoding/hash128';
import type { MemberTable } from '../../raft/service/member-table';
import type { Alarms } from '../alarm';
import type { AuthTable } from '../auth';
import type { Revision, WatchEvent } from '../kv';
import { putAlarms } from './alarm-record';
import { authDifferences } from './auth-record';
import { RecordWriter, type RecordSink } from './checked-record';
import {
  addToStateHash,
  CurrentRecordMaker,
  removeFromStateHash,
  type CurrentRecord,
} from './current-column';
import { putJournal } from './journal';
import { leaseKey, memberKey } from './keyspace';
import { putLease, type LeaseRecord } from './lease-record';
import { putMember, putRemovedMember } from './member-record';
import { putApplied, SESSION_SCHEMA_VERSION, type AppliedRecord, type Configuration } from './meta';
import type { SessionTable } from './session-table';
import type { SweepQueue } from './sweep-queue';

/** The state before the batch. */
export interface StateSource {
  /** Looks up a live key synchronously; `id` is its `bytesId`. */
  current(key: Uint8Array, id: string): CurrentRecord | undefined;
  lease(leaseId: string): LeaseRecord | undefined;
  members(): MemberTable;
  alarms(): Alarms;
  auth(): AuthTable;
  sessions(): SessionTable;
}

/** The most that a lease's record takes. */
const LEASE_BYTES = 64;

/** One key that the batch changed. */
interface StagedKey {
  readonly base: CurrentRecord | undefined;
  /** The version that the state hash currently covers. */
  hashed: CurrentRecord | undefined;
  /** Undefined after a deletion. */
  record: CurrentRecord | undefined;
}

/** Encoders that live as long as the store, so that their buffers are reused. */
export interface Encoders {
  readonly writer: RecordWriter;
  readonly records: CurrentRecordMaker;
}

/** Creates the encoders for one store. */
export function makeEncoders(): Encoders {
  return { writer: new RecordWriter(), records: new CurrentRecordMaker() };
}

/** What a batch starts from. */
interface StateBefore {
  readonly applied: AppliedRecord;
  readonly schema: number;
  readonly sweeps: SweepQueue;
  readonly source: StateSource;
  readonly encoders: Encoders;
}

/** The engine's state and the batch's changes to it. */
export class StagedState {
  readonly encoders: Encoders;
  readonly sink: RecordSink;
  readonly sessions: SessionTable;
  /** The events of the batch's revisions, except those that a sweep has yet to write. */
  readonly changes: { readonly revision: Revision; readonly events: readonly WatchEvent[] }[] = [];
  readonly #source: StateSource;
  readonly #base: AppliedRecord;
  readonly #keys = new Map<string, StagedKey>();
  readonly #leases = new Map<string, LeaseRecord | undefined>();
  readonly #stateHash: Hash128;
  revision: Revision;
  compactRevision: Revision;
  fold: number;
  /** The replicated layout. It never falls. */
  schema: number;
  sweeps: SweepQueue;
  /** The size of the stored records that commands have looked up by key, or return. */
  readBytes = 0;
  /** An upper bound of what the batch adds to the state's size for good. */
  grownBytes = 0;
  members: MemberTable;
  alarms: Alarms;
  auth: AuthTable;
  /** The auth table that the state hash currently covers. */
  #hashedAuth: AuthTable;

  constructor(before: StateBefore, sink: RecordSink) {
    this.#base = before.applied;
    this.#source = before.source;
    this.sink = sink;
    this.encoders = before.encoders;
    this.#stateHash = before.applied.stateHash.slice();
    this.revision = before.applied.revision;
    this.compactRevision = before.applied.compactRevision;
    this.fold = before.applied.fold;
    this.members = before.source.members();
    this.alarms = before.source.alarms();
    this.auth = before.source.auth();
    this.#hashedAuth = this.auth;
    this.sessions = before.source.sessions();
    this.schema = before.schema;
    this.sweeps = before.sweeps;
  }

  /** The revision that the engine has. */
  get baseRevision(): Revision {
    return this.#base.revision;
  }

  get changedKeyCount(): number {
    return this.#keys.size;
  }

  /** The key as it is now; `id` is its `bytesId`. */
  current(key: Uint8Array, id: string): CurrentRecord | undefined {
    const staged = this.#keys.get(id);
    if (staged !== undefined) return staged.record;
    const record = this.#source.current(key, id);
    this.readBytes += record?.engineValue.length ?? 0;
    return record;
  }

  lease(leaseId: string): LeaseRecord | undefined {
    return this.#leases.has(leaseId) ? this.#leases.get(leaseId) : this.#source.lease(leaseId);
  }

  setLease(leaseId: string, lease: LeaseRecord | undefined): void {
    this.#leases.set(leaseId, lease);
    if (lease !== undefined) this.grownBytes += LEASE_BYTES;
  }

  /** Called by a write transaction: the key with this `bytesId` is now `record`. */
  stage(id: string, previous: CurrentRecord | undefined, record: CurrentRecord | undefined): void {
    const staged = this.#keys.get(id);
    if (staged === undefined) this.#keys.set(id, { base: previous, hashed: previous, record });
    else staged.record = record;
  }

  /** The current state hash, valid in the middle of a batch too. */
  stateHash(): Hash128 {
    this.#keys.forEach((staged) => this.#hash(staged));
    this.#hashAuth();
    this.#hashSessions();
    return this.#stateHash;
  }

  /**
   * Writes the once-per-batch records, and returns the new `applied` record. Caches learn of the
   * changes from `forEachChangedKey` and `changedLeases`.
   */
  finish(options: {
    readonly firstIndex: number;
    readonly index: number;
    readonly term: number;
    readonly configuration: Configuration;
    readonly changeCount: () => number;
  }): AppliedRecord {
    const { index, term, configuration } = options;
    assert(options.firstIndex === this.#base.index + 1, 'entries are applied in order (R32)', {
      firstIndex: options.firstIndex,
      applied: this.#base.index,
    });
    assert(term >= this.#base.term, 'the term of applied entries never falls', { term });
    this.#keys.forEach((staged) => this.#finishKey(staged));
    this.#finishAuth();
    this.#finishSessions();
    const stateHash = this.#stateHash;
    const { writer } = this.encoders;
    for (const [leaseId, lease] of this.#leases) {
      if (lease === undefined) this.sink.delete(leaseKey(leaseId));
      else putLease(writer, this.sink, lease);
    }
    this.#finishMembers();
    putAlarms(writer, this.sink, this.#source.alarms(), this.alarms);
    const { revision, compactRevision, fold } = this;
    const link = putJournal(writer, this.sink, {
      firstIndex: options.firstIndex,
      lastIndex: index,
      lastTerm: term,
      revisionAfter: revision,
      changeCount: options.changeCount(),
      previousLink: this.#base.link,
    });
    const applied = {
      index,
      term,
      revision,
      compactRevision,
      stateHash,
      fold,
      link,
      configuration,
    };
    putApplied(writer, this.sink, applied);
    return applied;
  }

  /** Every key the batch changed, as it is now and as it was before. */
  forEachChangedKey(
    tell: (
      id: string,
      record: CurrentRecord | undefined,
      previous: CurrentRecord | undefined,
    ) => void,
  ): void {
    this.#keys.forEach(({ base, record }, id) => tell(id, record, base));
  }

  /** Every lease the batch changed, as it is now. */
  changedLeases(): ReadonlyMap<string, LeaseRecord | undefined> {
    return this.#leases;
  }

  #finishKey(staged: StagedKey): void {
    this.#hash(staged);
    const { base, record } = staged;
    const any = record ?? base;
    if (any === undefined) return;
    const engineKey = this.sweeps.shadowKeyOf(any.keyValue.key) ?? any.engineKey;
    if (record === undefined) this.sink.delete(engineKey);
    else this.sink.put(engineKey, record.engineValue);
  }

  /** Updates the state hash to the key's current version. */
  #hash(staged: StagedKey): void {
    const { record } = staged;
    if (record === staged.hashed) return;
    if (staged.hashed !== undefined) removeFromStateHash(this.#stateHash, staged.hashed);
    if (record !== undefined) addToStateHash(this.#stateHash, record);
    staged.hashed = record;
  }

  #hashAuth(): void {
    const { writer } = this.encoders;
    for (const each of authDifferences(writer, this.#hashedAuth, this.auth)) {
      if (each.old !== undefined) removeFromStateHash(this.#stateHash, each.old);
      if (each.new !== undefined) addToStateHash(this.#stateHash, each.new);
    }
    this.#hashedAuth = this.auth;
  }

  #finishAuth(): void {
    this.#hashAuth();
    for (const each of authDifferences(this.encoders.writer, this.#source.auth(), this.auth)) {
      if (each.new !== undefined) this.sink.put(each.new.engineKey, each.new.engineValue);
      else if (each.old !== undefined) this.sink.delete(each.old.engineKey);
    }
  }

  #hashSessions(): void {
    subtractHash128(this.#stateHash, this.sessions.hash);
    this.sessions.encodeChanges(this.encoders.writer);
    addHash128(this.#stateHash, this.sessions.hash);
  }

  #finishSessions(): void {
    this.#hashSessions();
    this.sessions.writeChanges(this.sink);
    if (this.sessions.size > 0) this.schema = Math.max(this.schema, SESSION_SCHEMA_VERSION);
  }

  #finishMembers(): void {
    const before = this.#source.members();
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
