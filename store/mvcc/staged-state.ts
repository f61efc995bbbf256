/**
 * The state as the commands of one batch see it: what the engine holds, overlaid with what earlier
 * commands of the same batch changed. Each command is a {@link WriteTxn} on top of it; at the end
 * `finish` adds what is written once per batch: current column, leases, journal, applied (S1).
 * Pure and synchronous: the engine comes in as a look-up, changes go out through a sink.
 */
import { assert } from '../../base/assert';
import { bytesId, equalBytes } from '../../base/encoding/bytes';
import { addHash128, subtractHash128, type Hash128 } from '../../base/encoding/hash128';
import type { MemberTable } from '../../raft/service/member-table';
import type { Alarms } from '../alarm';
import type { AuthTable } from '../auth';
import { countBelow, isInRange } from '../key-range';
import type { KeyRange, KeyValue, Revision } from '../kv';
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
import type { ReadSet } from './read-set';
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
  /** Oldest first, so the last is current. An undefined record is a deletion. */
  readonly versions: { readonly main: Revision; readonly record: CurrentRecord | undefined }[];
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

/** The engine's state and the batch's changes to it. */
export class StagedState {
  readonly encoders: Encoders;
  readonly sink: RecordSink;
  readonly readSet: ReadSet;
  readonly sessions: SessionTable;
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
  /** The size of the stored records that commands have looked up by key. */
  readBytes = 0;
  /** An upper bound of what the batch adds to the state's size for good. */
  grownBytes = 0;
  members: MemberTable;
  alarms: Alarms;
  auth: AuthTable;
  /** The auth table that the state hash currently covers. */
  #hashedAuth: AuthTable;

  constructor(options: {
    readonly base: AppliedRecord;
    readonly schema: number;
    readonly sweeps: SweepQueue;
    readonly source: StateSource;
    readonly readSet: ReadSet;
    readonly sink: RecordSink;
    readonly encoders: Encoders;
  }) {
    this.#base = options.base;
    this.#source = options.source;
    this.readSet = options.readSet;
    this.sink = options.sink;
    this.encoders = options.encoders;
    this.#stateHash = options.base.stateHash.slice();
    this.revision = options.base.revision;
    this.compactRevision = options.base.compactRevision;
    this.fold = options.base.fold;
    this.members = options.source.members();
    this.alarms = options.source.alarms();
    this.auth = options.source.auth();
    this.#hashedAuth = this.auth;
    this.sessions = options.source.sessions();
    this.schema = options.schema;
    this.sweeps = options.sweeps;
  }

  /** The key as it is now. */
  current(key: Uint8Array, id = bytesId(key)): CurrentRecord | undefined {
    const staged = this.#keys.get(id);
    if (staged !== undefined) return staged.versions.at(-1)?.record;
    const { keys } = this.readSet;
    const record = keys.has(id) ? keys.get(id) : this.#source.current(key, id);
    this.readBytes += record?.engineValue.length ?? 0;
    return record;
  }

  /** All live keys of a range as they are now, in key order. The range must have been fetched. */
  currentRange(range: KeyRange): CurrentRecord[] {
    const base = this.readSet.current(range);
    assert(base !== undefined, 'a range is fetched before it is read');
    return this.#overlay(
      base,
      (record) => record.keyValue,
      range,
      (staged) => {
        return staged.versions.at(-1)?.record;
      },
    );
  }

  /** A range as it was at `revision`, which must be readable, and fetched. */
  rangeAt(range: KeyRange, revision: Revision): KeyValue[] {
    assert(revision <= this.revision, 'a revision is there before it is read', { revision });
    if (revision <= this.#base.revision) {
      const past = this.readSet.past(range, revision);
      assert(past !== undefined, 'a past range is fetched before it is read', { revision });
      return [...past];
    }
    const base = this.readSet.current(range);
    assert(base !== undefined, 'a range is fetched before it is read');
    const records = this.#overlay(
      base,
      (record) => record.keyValue,
      range,
      (staged) => {
        const version = staged.versions.findLast(({ main }) => main <= revision);
        return version === undefined ? staged.base : version.record;
      },
    );
    return records.map(({ keyValue }) => keyValue);
  }

  /** Keys attached to a lease now, in key order. */
  attachedKeys(leaseId: string): CurrentRecord[] {
    // This batch may have attached or detached keys since the fetch.
    const records = this.readSet
      .attached(leaseId)
      .filter(({ keyValue }) => !this.#keys.has(bytesId(keyValue.key)));
    for (const { versions } of this.#keys.values()) {
      const record = versions.at(-1)?.record;
      if (record?.keyValue.leaseId === leaseId) records.push(record);
    }
    return records.sort(byKey);
  }

  lease(leaseId: string): LeaseRecord | undefined {
    return this.#leases.has(leaseId) ? this.#leases.get(leaseId) : this.#source.lease(leaseId);
  }

  setLease(leaseId: string, lease: LeaseRecord | undefined): void {
    this.#leases.set(leaseId, lease);
    if (lease !== undefined) this.grownBytes += LEASE_BYTES;
  }

  /** Called by a write transaction: the key is now `record`, since revision `main`. */
  stage(options: {
    /** The key's `bytesId`. */
    readonly id: string;
    readonly main: Revision;
    readonly previous: CurrentRecord | undefined;
    readonly record: CurrentRecord | undefined;
  }): void {
    const { id, main, previous, record } = options;
    assert(main === this.revision + 1, 'changes belong to the next revision', { main });
    const staged = this.#keys.get(id);
    if (staged !== undefined) {
      staged.versions.push({ main, record });
      return;
    }
    const versions = [{ main, record }];
    this.#keys.set(id, { base: previous, hashed: previous, versions });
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
    this.#keys.forEach(({ base, versions }, id) => tell(id, versions.at(-1)?.record, base));
  }

  /** Every lease the batch changed, as it is now. */
  changedLeases(): ReadonlyMap<string, LeaseRecord | undefined> {
    return this.#leases;
  }

  #finishKey(staged: StagedKey): void {
    this.#hash(staged);
    const { base, hashed: record } = staged;
    const any = record ?? base;
    if (any === undefined) return;
    const engineKey = this.sweeps.shadowKeyOf(any.keyValue.key) ?? any.engineKey;
    if (record === undefined) this.sink.delete(engineKey);
    else this.sink.put(engineKey, record.engineValue);
  }

  /** Updates the state hash to the key's current version. */
  #hash(staged: StagedKey): void {
    const record = staged.versions.at(-1)?.record;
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

  #overlay<T>(
    base: readonly T[],
    keyValueOf: (item: T) => KeyValue,
    range: KeyRange,
    pick: (staged: StagedKey) => T | undefined,
  ): T[] {
    const changed: { readonly key: Uint8Array; readonly item: T | undefined }[] = [];
    for (const [id, staged] of this.#keys) {
      const key = Buffer.from(id, 'latin1');
      if (isInRange(key, range)) changed.push({ key, item: pick(staged) });
    }
    changed.sort((a, b) => Buffer.compare(a.key, b.key));
    // Copy slices between the changed keys: one command may read all keys a hundred times.
    const pieces: (readonly T[])[] = [];
    let from = 0;
    for (const { key, item } of changed) {
      const at = countBelow(base, key, (each) => keyValueOf(each).key);
      pieces.push(base.slice(from, at));
      if (item !== undefined) pieces.push([item]);
      const next = base[at];
      from = next !== undefined && equalBytes(keyValueOf(next).key, key) ? at + 1 : at;
    }
    pieces.push(base.slice(from));
    return pieces.flat();
  }
}

function byKey(a: CurrentRecord, b: CurrentRecord): number {
  return Buffer.compare(a.keyValue.key, b.keyValue.key);
}
