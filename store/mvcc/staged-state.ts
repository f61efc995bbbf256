/**
 * The state as the commands of one batch see it: what the engine holds, overlaid with what earlier
 * commands of the same batch changed. Each command is a {@link WriteTxn} on top of it; at the end
 * `finish` adds what is written once per batch: current column, leases, journal, applied (S1).
 * Pure and synchronous: the engine comes in as a look-up, changes go out through a sink.
 */
import { assert } from '../../base/assert';
import { bytesId } from '../../base/encoding/bytes';
import type { Hash128 } from '../../base/encoding/hash128';
import type { MemberTable } from '../../raft/service/member-table';
import type { Alarms } from '../alarm';
import type { AuthStep, AuthTable } from '../auth';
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
import { putApplied, type AppliedRecord, type Configuration } from './meta';
import type { LoggedChange } from './revision-log';
import type { SessionTable } from './session-table';
import type { SweepQueue } from './sweep-queue';

/** The state before the batch. */
export interface StateSource {
  /** Looks up a live key synchronously; `id` is its `bytesId`. */
  current(key: Uint8Array, id: string): CurrentRecord | undefined;
  readonly leases: ReadonlyMap<string, LeaseRecord>;
  readonly members: MemberTable;
  readonly alarms: Alarms;
  readonly auth: AuthTable;
  readonly sessions: SessionTable;
  /** Learns of each change as it is staged. */
  readonly rangeCache: {
    change(id: string, previous?: CurrentRecord, record?: CurrentRecord): void;
  };
}

/** The most that a lease's record takes. */
const LEASE_BYTES = 64;

/** One key that the batch changed. */
export interface StagedKey {
  /** The key's `bytesId`. */
  readonly id: string;
  /** The key before the batch. */
  readonly base: CurrentRecord | undefined;
  /** The version that the state hash currently covers. */
  hashed: CurrentRecord | undefined;
  /** Undefined after a deletion. */
  record: CurrentRecord | undefined;
  /** The batch has deleted it, and may have created it again. */
  wasDeleted: boolean;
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
  readonly sweeps: SweepQueue;
}

type CountingSink = RecordSink & { readonly length: number };

/** The engine's state and the batch's changes to it. */
export class StagedState {
  readonly encoders: Encoders;
  readonly sink: CountingSink;
  readonly sessions: SessionTable;
  /** The events of the batch's revisions, except those that a sweep has yet to write. */
  readonly changes: { readonly revision: Revision; readonly events: readonly WatchEvent[] }[] = [];
  /** The changes behind those events, as the revision log has them. */
  readonly logged: LoggedChange[] = [];
  readonly #source: StateSource;
  readonly #base: AppliedRecord;
  readonly #keys = new Map<string, StagedKey>();
  readonly #stateHash: Hash128;
  /** The leases that the batch changed, if any, as they are now. */
  changedLeases: Map<string, LeaseRecord | undefined> | undefined;
  revision: Revision;
  compactRevision: Revision;
  logCrc: number;
  sweeps: SweepQueue;
  /** The size of the stored records that commands have looked up by key, or return. */
  readBytes = 0;
  /** An upper bound of what the batch adds to the state's size for good. */
  grownBytes = 0;
  members: MemberTable;
  alarms: Alarms;
  auth: AuthTable;
  /** The changes that led to `auth`, in order. */
  readonly authSteps: AuthStep[] = [];
  /** The auth table that the sink and the state hash have. */
  #writtenAuth: AuthTable;
  /** From the source. Most transactions compare a key, and then change it. */
  #lastRead: { key: Uint8Array; id: string; record: CurrentRecord | undefined } | undefined;

  constructor(before: StateBefore, source: StateSource, encoders: Encoders, sink: CountingSink) {
    this.#base = before.applied;
    this.#source = source;
    this.sink = sink;
    this.encoders = encoders;
    this.#stateHash = before.applied.stateHash.slice();
    this.revision = before.applied.revision;
    this.compactRevision = before.applied.compactRevision;
    this.logCrc = before.applied.logCrc;
    this.members = source.members;
    this.alarms = source.alarms;
    this.auth = source.auth;
    this.#writtenAuth = this.auth;
    this.sessions = source.sessions;
    this.sweeps = before.sweeps;
  }

  /** The revision that the engine has. */
  get baseRevision(): Revision {
    return this.#base.revision;
  }

  get changedKeys(): ReadonlyMap<string, Readonly<StagedKey>> {
    return this.#keys;
  }

  /** The key as it is now. */
  current(key: Uint8Array): CurrentRecord | undefined {
    const last = this.#lastRead;
    const id = this.#idOf(key);
    const staged = this.#keys.get(id);
    if (staged !== undefined) return staged.record;
    const record = last?.id === id ? last.record : this.#source.current(key, id);
    if (last?.id !== id) this.readBytes += record?.engineValue.length ?? 0;
    this.#lastRead = { key, id, record };
    return record;
  }

  lease(leaseId: string): LeaseRecord | undefined {
    const changed = this.changedLeases;
    return (changed?.has(leaseId) === true ? changed : this.#source.leases).get(leaseId);
  }

  setLease(leaseId: string, lease: LeaseRecord | undefined): void {
    (this.changedLeases ??= new Map()).set(leaseId, lease);
    if (lease !== undefined) this.grownBytes += LEASE_BYTES;
  }

  /** Called by a write transaction: the key is now `record`. */
  stage(key: Uint8Array, previous?: CurrentRecord, record?: CurrentRecord): void {
    const id = this.#idOf(key);
    const staged = this.#keys.get(id);
    const wasDeleted = record === undefined;
    if (staged === undefined) {
      this.#keys.set(id, { id, base: previous, hashed: previous, record, wasDeleted });
    } else {
      staged.record = record;
      staged.wasDeleted ||= wasDeleted;
    }
    this.#source.rangeCache.change(id, previous, record);
  }

  /** The state hash, also in the middle of a batch. Writes changed users and sessions. */
  stateHash(): Hash128 {
    for (const staged of this.#keys.values()) this.#hash(staged);
    if (this.auth !== this.#writtenAuth) this.#writeAuth();
    this.sessions.writeChanges(this.encoders.writer, this.sink, this.#stateHash);
    return this.#stateHash;
  }

  /** Writes the once-per-batch records, and returns the `applied` record of the last entry. */
  finish(index: number, term: number, configuration: Configuration): AppliedRecord {
    assert(term >= this.#base.term, 'the term of applied entries never falls', { term });
    const stateHash = this.stateHash();
    for (const staged of this.#keys.values()) this.#writeKey(staged);
    const { writer } = this.encoders;
    this.changedLeases?.forEach((lease, leaseId) => {
      if (lease === undefined) this.sink.delete(leaseKey(leaseId));
      else putLease(writer, this.sink, lease);
    });
    if (this.members !== this.#source.members) this.#writeMembers();
    putAlarms(writer, this.sink, this.#source.alarms, this.alarms);
    const { revision, compactRevision, logCrc } = this;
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
      logCrc,
      link,
      configuration,
    };
    putApplied(writer, this.sink, applied);
    return applied;
  }

  #idOf(key: Uint8Array): string {
    return this.#lastRead?.key === key ? this.#lastRead.id : bytesId(key);
  }

  #writeKey({ base, record }: StagedKey): void {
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

  #writeAuth(): void {
    for (const each of authDifferences(this.encoders.writer, this.#writtenAuth, this.auth)) {
      if (each.old !== undefined) removeFromStateHash(this.#stateHash, each.old);
      if (each.new !== undefined) {
        addToStateHash(this.#stateHash, each.new);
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
