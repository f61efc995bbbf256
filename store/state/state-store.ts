/**
 * The replicated state on an engine. `apply` is its only write path: it fetches what the commands
 * read, evaluates them synchronously, writes one engine batch that also advances the applied index
 * (S1, R60), and then publishes it to reads and watches. Flushes and physical compaction are
 * serialized with it.
 */
import { assert } from '../../base/assert';
import { noFaults, type FaultPoint } from '../../base/ports/fault-point';
import { emptyHash128, hash128ToHex } from '../../base/encoding/hash128';
import { mark } from '../../base/mark';
import { Serial } from '../../base/async/serial';
import type { Alarms } from '../alarm';
import type { AuthTable } from '../auth';
import type { KvEngine } from '../engine';
import type { Revision, Txn, TxnResult } from '../kv';
import type { Lease } from '../lease';
import {
  makeEncoders,
  StagedState,
  META_KEYS,
  putMetaCounter,
  type AppliedRecord,
  type Configuration,
  type LeaseRecord,
  type MemberTable,
  type NewMember,
} from '../mvcc';
import type { AppliedPosition, ApplyOutcome, StateEntry } from './apply/apply-outcome';
import { readAttachedKeys } from './apply/attached-keys';
import { Compactor } from './compactor';
import { CurrentSource } from './apply/current-source';
import { evaluateBatch } from './apply/evaluate-batch';
import { EventReader } from './read/event-reader';
import { Flusher } from './flusher';
import { KeyCounter } from './read/key-counter';
import { openState, type OpenedState } from './open';
import { RangeReader } from './read/range-reader';
import { StateExport, type ExportContent } from './snapshot/state-export';
import { StateUpkeep } from './state-upkeep';
import { fetchReadSet } from './apply/fetch-read-set';
import { readTxn } from './read/read-txn';
import { ReadViews } from './read/read-view';
import { StateHashes } from './integrity/state-hashes';

/** The engine, identity and tuning of a {@link StateStore}. */
export interface StateStoreOptions {
  readonly engine: KvEngine;
  /** 16 hex digits. Data of another cluster is rejected. */
  readonly clusterId: string;
  /** The members of a new cluster. Empty (the default) for a member that joins one. */
  readonly initialMembers?: readonly NewMember[];
  /** For a cluster with a single voter (S6). May be changed later. */
  readonly syncEveryBatch?: boolean;
  /** Flush after this many bytes (S4); at most half of the engine's write buffer. */
  readonly flushBytes?: number;
  readonly flushEntries?: number;
  /** Memory for records read before writes. */
  readonly cacheBytes?: number;
  /** Steps: `applyBeforeBatch`, `applyAfterBatch`, `flushBeforeMeta`, `compactBeforeBatch`. */
  readonly faults?: FaultPoint;
  /**
   * Called in the same turn in which a batch becomes visible to reads, before `apply` resolves.
   * Watch events queued here cannot be overtaken by a response.
   */
  readonly onApplied?: (outcome: ApplyOutcome) => void;
}

const DEFAULTS = {
  initialMembers: [],
  syncEveryBatch: false,
  flushBytes: 16 * 1024 * 1024,
  flushEntries: 40_000,
  cacheBytes: 4 * 1024 * 1024,
  faults: noFaults,
  onApplied: (): void => undefined,
} as const;

/** The state of one replica. */
export class StateStore {
  readonly #options: Required<StateStoreOptions>;
  readonly #engine: KvEngine;
  readonly #views: ReadViews;
  readonly #source: CurrentSource;
  readonly #leases: Map<string, LeaseRecord>;
  #members: MemberTable;
  #alarms: Alarms;
  #auth: AuthTable;
  /** The session table's share of the visible state hash. The table itself can be a batch ahead. */
  readonly #sessionsHash = emptyHash128();
  readonly #compactor: Compactor;
  readonly #flusher: Flusher;
  readonly #encoders = makeEncoders();
  readonly #serial = new Serial();
  #syncEveryBatch: boolean;
  #applied: AppliedRecord;
  #schema: number;
  /** The snapshot that this state was installed from, while the Raft log may lack its mark. */
  #installed: AppliedPosition | undefined;
  readonly #exports = new Set<StateExport>();
  #isClosed = false;

  /** Gets, lists and counts. */
  readonly ranges: RangeReader;
  /** The owner builds its index in the background. */
  readonly counter: KeyCounter;
  /** Old events for watches. */
  readonly events: EventReader;
  /** Recent state hashes, for comparison with other members. */
  readonly hashes = new StateHashes(() => this.#applied);
  /** Scrubbing and space reclamation. */
  readonly upkeep: StateUpkeep;

  /** Opens and checks a state. Fails with `STORE_CORRUPT` or `STORE_INVALID`. */
  static async open(options: StateStoreOptions): Promise<StateStore> {
    const opened = await openState(options.engine, options.clusterId, options.initialMembers ?? []);
    return new StateStore(options, opened);
  }

  private constructor(options: StateStoreOptions, opened: OpenedState) {
    this.#options = { ...DEFAULTS, ...options };
    const { engine, cacheBytes, faults } = this.#options;
    this.#engine = engine;
    this.#applied = opened.applied;
    this.#schema = opened.schema;
    this.#syncEveryBatch = this.#options.syncEveryBatch;
    this.#leases = opened.leases;
    this.#members = opened.members;
    this.#alarms = opened.alarms;
    this.#auth = opened.auth;
    this.#installed = opened.installed;
    const members = (): MemberTable => this.#members;
    const alarms = (): Alarms => this.#alarms;
    const auth = (): AuthTable => this.#auth;
    const memory = { leases: this.#leases, members, alarms, auth, sessions: opened.sessions };
    this.#sessionsHash.set(opened.sessions.hash);
    this.#source = new CurrentSource({ engine, ...memory, cacheBytes });
    const { compactDone } = opened;
    if (compactDone < this.#applied.compactRevision) mark('compaction resumed after crash');
    this.#compactor = new Compactor({ engine, compactDone, faults });
    this.#flusher = new Flusher({ engine, flushed: opened.flushed, faults });
    this.#views = new ReadViews(engine, () => this.#applied);
    this.counter = new KeyCounter(engine, this.#serial);
    this.ranges = new RangeReader(engine, this.#views, this.counter);
    this.events = new EventReader(engine, this.#views);
    this.upkeep = new StateUpkeep({
      engine,
      serial: this.#serial,
      compactor: this.#compactor,
      views: this.#views,
      export: () => this.export(),
      flush: () => this.flush(),
      isClosed: () => this.#isClosed,
    });
  }

  applied(): AppliedPosition {
    const { index, term, configuration } = this.#applied;
    return { index, term, confState: configuration };
  }

  /** The current revision: 1 if nothing was ever written. */
  revision(): Revision {
    return this.#applied.revision;
  }

  compactRevision(): Revision {
    return this.#applied.compactRevision;
  }

  /** The highest applied index that survives a power cut (R40). */
  durableAppliedIndex(): number {
    return this.#flusher.flushed.index;
  }

  /** 32 hex digits over all live keys: equal on all members at the same index. */
  stateHash(): string {
    return hash128ToHex(this.#applied.stateHash);
  }

  /** All leases, for a new leader's lessor. */
  leases(): Iterable<Lease> {
    return this.#leases.values();
  }

  /** One lease; undefined if there is none. */
  lease(leaseId: string): Lease | undefined {
    return this.#leases.get(leaseId);
  }

  /** Keys attached to a lease, in their order. */
  async attachedKeys(leaseId: string): Promise<readonly Uint8Array[]> {
    const view = this.#views.acquire();
    try {
      return await readAttachedKeys(this.#engine, leaseId, view.snapshot);
    } finally {
      view.release();
    }
  }

  /** The current and removed members (R59). */
  members(): MemberTable {
    return this.#members;
  }

  /** The active alarms (S27, S52). */
  alarms(): Alarms {
    return this.#alarms;
  }

  /** The users and roles. */
  auth(): AuthTable {
    return this.#auth;
  }

  /** The number of client sessions. Above 0, every member has agreed to layout 2 (S57). */
  sessionCount(): number {
    return this.#source.sessions().size;
  }

  /** The layout that the log has moved this state to: the same on all members. */
  schema(): number {
    return this.#schema;
  }

  /** The layout on this member's disk. */
  storedSchema(): number {
    return this.#schema;
  }

  /** Sets whether each batch is synced (S6). */
  setSyncEveryBatch(sync: boolean): void {
    this.#syncEveryBatch = sync;
  }

  /**
   * Applies whole entries in one engine batch; `confState` is the membership after the last of
   * them. Concurrent calls run in order. A rejection is fatal (R95).
   */
  apply(entries: readonly StateEntry[], confState: Configuration): Promise<ApplyOutcome> {
    return this.#serial.run(() => this.#apply(entries, confState));
  }

  /** Evaluates a read-only transaction on the current state, with the same errors as apply. */
  async read(txn: Txn): Promise<TxnResult> {
    const view = this.#views.acquire();
    const { snapshot } = view;
    const moment = { snapshot, source: this.#source.at(snapshot), base: this.#applied };
    const tools = { engine: this.#engine, ranges: this.ranges, encoders: this.#encoders };
    try {
      return await readTxn(txn, { ...moment, ...tools });
    } finally {
      view.release();
    }
  }

  /** Removes one slice of compacted history. Resolves with false when none is left. */
  compactSlice(recordsMax = 1000): Promise<boolean> {
    return this.#serial.run(() => this.#compactor.slice(this.compactRevision(), recordsMax));
  }

  /** Makes everything applied safe against a power cut; moves `durableAppliedIndex`. */
  async flush(): Promise<void> {
    await this.#serial.run(() => this.#flusher.begin(this.#applied));
    await this.#flusher.idle();
  }

  async sizeBytes(): Promise<number> {
    // The view keeps the engine open (`retire`).
    const view = this.#views.acquire();
    try {
      return await this.#engine.sizeBytes();
    } finally {
      view.release();
    }
  }

  /**
   * The snapshot that this state was installed from, until {@link forgetInstalled}. The Raft log
   * must start after it (R44).
   */
  installedSnapshot(): AppliedPosition | undefined {
    return this.#installed;
  }

  /** Clears the installed snapshot, once the Raft log has its mark. */
  forgetInstalled(): Promise<void> {
    return this.#serial.run(async () => {
      if (this.#installed === undefined) return;
      const batch = this.#engine.batch();
      batch.delete(META_KEYS.installed);
      await batch.write();
      this.#installed = undefined;
    });
  }

  /** Starts an export of the current state, while applies continue. The caller closes it. */
  export(content: ExportContent = 'whole'): StateExport {
    const view = this.#views.acquire();
    try {
      const omitted = content === 'backup' ? this.#sessionsHash : undefined;
      const each = new StateExport(this.#engine, view, () => this.#exports.delete(each), omitted);
      this.#exports.add(each);
      return each;
    } catch (error) {
      view.release();
      throw error;
    }
  }

  /**
   * Called when another state replaces this one. Resolves when all pending work has ended and the
   * engine may be closed. Running reads finish normally, and exports fail.
   */
  async retire(): Promise<void> {
    this.#isClosed = true;
    for (const each of this.#exports) each.close();
    await this.#serial.idle();
    await this.#flusher.idle();
    await this.#views.drained();
  }

  /** Flushes, and leaves the engine open for its owner to close. Idempotent. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const each of this.#exports) each.close();
    await this.flush();
    this.#views.close();
  }

  async #apply(
    entries: readonly StateEntry[],
    configuration: Configuration,
  ): Promise<ApplyOutcome> {
    assert(entries.length > 0, 'a batch has an entry');
    const commands = entries.map(({ command }) => command);
    const source = { engine: this.#engine, ranges: this.ranges };
    const readSet = await fetchReadSet(commands, source, this.#applied, this.#auth);
    const batch = this.#engine.batch();
    const staged = new StagedState({
      base: this.#applied,
      schema: this.#schema,
      source: this.#source,
      readSet,
      sink: batch,
      encoders: this.#encoders,
    });
    const outcome = evaluateBatch(staged, entries, configuration, this.hashes);
    const last = entries.at(-1) as StateEntry;
    const applied = staged.finish({
      firstIndex: (entries[0] as StateEntry).index,
      index: last.index,
      term: last.term,
      configuration,
      changeCount: () => batch.length,
    });
    if (staged.schema !== this.#schema) {
      putMetaCounter(this.#encoders.writer, batch, META_KEYS.schema, staged.schema);
    }
    await this.#options.faults('applyBeforeBatch');
    this.#views.beginWrite();
    await batch.write({ sync: this.#syncEveryBatch });
    await this.#options.faults('applyAfterBatch');
    const result = { ...outcome, ...visible(applied) };
    this.#publish(staged, applied, result);
    await this.#maybeFlush();
    return result;
  }

  /** From here on reads see the batch; its events are queued in the same turn. */
  #publish(staged: StagedState, applied: AppliedRecord, outcome: ApplyOutcome): void {
    staged.forEachChangedKey((id, record, previous) => {
      this.#source.set(id, record);
      if (previous === undefined && record !== undefined) this.counter.change(id, 1);
      else if (previous !== undefined && record === undefined) this.counter.change(id, -1);
    });
    for (const [leaseId, lease] of staged.changedLeases()) {
      if (lease === undefined) this.#leases.delete(leaseId);
      else this.#leases.set(leaseId, lease);
    }
    this.#members = staged.members;
    this.#alarms = staged.alarms;
    this.#auth = staged.auth;
    this.#schema = staged.schema;
    this.#sessionsHash.set(staged.sessions.hash);
    this.#applied = applied;
    this.#views.endWrite();
    this.#options.onApplied(outcome);
  }

  async #maybeFlush(): Promise<void> {
    const { flushBytes, flushEntries } = this.#options;
    const entries = this.#applied.index - this.#flusher.begunIndex;
    const isDue = this.#engine.unflushedBytes >= flushBytes || entries >= flushEntries;
    if (isDue) await this.#flusher.begin(this.#applied);
  }
}

function visible(
  applied: AppliedRecord,
): Pick<ApplyOutcome, 'revision' | 'compactRevision' | 'appliedIndex'> {
  const { revision, compactRevision, index } = applied;
  return { revision, compactRevision, appliedIndex: index };
}
