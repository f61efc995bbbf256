/**
 * The replicated state on an engine. `apply` is its only write path: it evaluates commands, writes
 * one engine batch that also advances the applied index (S1, R60), and then publishes it to reads
 * and watches. Flushes, physical compaction and sweeps (S9) are serialized with it.
 */
/* eslint max-lines: ['error', 410] -- `raiseRevision` needs the private queue and options */
import { assert } from '../../base/assert';
import { emptyHash128, hash128ToHex } from '../../base/encoding/hash128';
import { mark } from '../../base/mark';
import { Serial } from '../../base/async/serial';
import { runSteps, waitFor, type Steps } from '../../base/async/steps';
import { delay } from '../../base/ports/clock';
import type { Alarms } from '../alarm';
import type { AuthTable } from '../auth';
import type { KvEngine } from '../engine';
import type { Revision, Txn, TxnResult } from '../kv';
import type { KeySelection } from '../lease';
import { makeEncoders, META_KEYS } from '../mvcc';
import type { AppliedRecord, Configuration, LeaseRecord, MemberTable, SweepQueue } from '../mvcc';
import type { StoreTuning } from '../tuning';
import type { SizesPage, SizesRequest } from '../version-size';
import type { WriteId } from '../write-id';
import type { AppliedPosition, BatchResult, StateEntry } from './apply/batch-result';
import { attachedKeyChunks, selectKeys } from './apply/attached-keys';
import { choreQueue } from './chore-queue';
import { Compactor } from './compactor';
import { CurrentSource } from './apply/current-source';
import { KeyLookups } from './apply/key-lookups';
import { stageBatch, type BatchBase, type StagedBatch } from './apply/stage-batch';
import { EventReader } from './read/event-reader';
import { Flusher } from './flusher';
import { KeyCounter } from './read/key-counter';
import { loadState, type LoadedState } from './open';
import { ChangeIndex } from './read/past/change-index';
import { TurnBudget } from './read/turn-budget';
import { RangeReader } from './read/range-reader';
import { Reclaimer } from './reclaimer';
import { Removal } from './removal';
import { RetainedReader } from './retained/retained-reader';
import { Retainer } from './retained/retainer';
import type { FileSource } from './snapshot/file-export';
import { OpenExports } from './snapshot/open-exports';
import { writeRaisedRevision } from './snapshot/raise-revision';
import type { ExportContent, StateExport } from './snapshot/state-export';
import { STATE_DEFAULTS, type StateStoreOptions } from './state-options';
import { readTxn } from './read/read-txn';
import { ReadViews } from './read/read-view';
import { readSizes } from './read/version-sizes';
import { StateChecks } from './integrity/state-checks';
import { StateHashes } from './integrity/state-hashes';
import type { StoredPosition } from './sweep/stored-position';
import { Sweeper } from './sweep/sweeper';

/** The state of one replica. */
export class StateStore {
  readonly #options: Required<StateStoreOptions>;
  readonly #engine: KvEngine;
  readonly #views: ReadViews;
  readonly #lookups: KeyLookups;
  readonly #source: CurrentSource;
  readonly #budget: TurnBudget;
  /** The session table's share of the visible state hash. The table itself can be a batch ahead. */
  readonly #sessionsHash = emptyHash128();
  readonly #encoders = makeEncoders();
  readonly #serial = new Serial();
  #position: StoredPosition;
  /** The snapshot that this state was installed from, while the Raft log may lack its mark. */
  #installed: AppliedPosition | undefined;
  #isClosed = false;

  /** Gets, lists and counts. */
  readonly ranges: RangeReader;
  readonly changes: ChangeIndex;
  /** The owner builds its index in the background. */
  readonly counter: KeyCounter;
  /** Old events for watches. */
  readonly events: EventReader;
  /** Recent state hashes, for comparison with other members. */
  readonly hashes: StateHashes;
  readonly tuning: StoreTuning;
  readonly flusher: Flusher;
  /** Finishes large deletes. */
  readonly sweeper: Sweeper;
  readonly compactor: Compactor;
  readonly retainer: Retainer;
  /** Reads below the compact revision. */
  readonly retained: RetainedReader;
  readonly removal: Removal;
  readonly reclaimer: Reclaimer;
  readonly checks: StateChecks;
  readonly exports: OpenExports;
  readonly fileSource: FileSource;
  /** An upper bound of what puts and leases have added to the state's size since it was opened. */
  grownBytes = 0;
  /** Whether each batch is synced: in the background, if the engine can do that (S6). */
  syncEveryBatch: boolean;

  /** Opens and checks a state. Fails with `STORE_CORRUPT` or `STORE_INVALID`. */
  static async open(options: StateStoreOptions): Promise<StateStore> {
    const store = new StateStore(options, await loadState(options));
    store.#position = await store.sweeper.makeReadable(store.#position);
    return store;
  }

  private constructor(options: StateStoreOptions, { retained, counts, ...opened }: LoadedState) {
    this.#options = { ...STATE_DEFAULTS, ...options };
    const { engine, tuning, faults, clock, retainsHistory, onFlushDamage } = this.#options;
    this.#engine = engine;
    this.tuning = tuning;
    this.hashes = new StateHashes(() => this.#position, tuning.hashInterval);
    this.#position = { applied: opened.applied, schema: opened.schema, sweeps: opened.sweeps };
    this.syncEveryBatch = this.#options.syncEveryBatch;
    this.#installed = opened.installed;
    const sweeps = (): SweepQueue => this.#position.sweeps;
    this.#sessionsHash.set(opened.sessions.hash);
    this.#lookups = new KeyLookups(engine, sweeps, tuning.prefetch, clock);
    this.#source = new CurrentSource(opened, this.#lookups, tuning);
    const { compactDone } = opened;
    if (compactDone < this.#applied.compactRevision) mark('compaction resumed after crash');
    this.compactor = new Compactor({ engine, compactDone, faults, tuning });
    this.#views = new ReadViews(engine, () => {
      const { revision, compactRevision } = this.#applied;
      const { retainedRevision } = this.retainer;
      return { revision, compactRevision, retainedRevision, sweeps: sweeps(), tuning };
    });
    const applied = () => this.#applied;
    const isClosed = () => this.#isClosed;
    const serial = choreQueue(this.#serial);
    const common = { engine, serial, views: this.#views, tuning, faults, applied, isClosed };
    const counter = (this.counter = new KeyCounter({ ...common, sweeps, clock }, counts));
    const changes = (this.changes = new ChangeIndex(opened.applied.revision, tuning));
    const flusher = new Flusher({ ...common, counter, onFlushDamage }, opened.flushed);
    this.flusher = flusher;
    const reclaimer = (this.reclaimer = new Reclaimer({ ...common, flusher }));
    this.retainer = new Retainer({ ...common, flusher, clock, isOn: retainsHistory }, retained);
    const { retainer, compactor } = this;
    const sweeper = (this.sweeper = new Sweeper({
      ...common,
      clock,
      flusher,
      retainer,
      reclaimer,
      hashes: this.hashes,
      position: () => this.#position,
      publish: (position) => (this.#position = position),
    }));
    this.ranges = new RangeReader({ ...common, counter, changes });
    this.#budget = new TurnBudget(this.ranges, clock && (() => delay(clock, 0)));
    this.events = new EventReader(engine, this.#views, sweeper);
    this.retained = new RetainedReader({ ...common, counter, changes, sweeper, retainer });
    this.removal = new Removal({ ...common, flusher, compactor, counter, sweeper, retainer });
    this.exports = new OpenExports({ ...common, reclaimer });
    this.fileSource = { ...common, retainer };
    this.checks = new StateChecks({
      ...common,
      retainedRevision: () => retainer.retainedRevision,
      export: () => this.export('whole', false),
      onExcess: (bytes) => this.removal.noteExcess(bytes),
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
    return this.flusher.flushed.index;
  }

  /** 32 hex digits over all live keys: equal on all members at one index, except in a sweep. */
  stateHash(): string {
    return hash128ToHex(this.#applied.stateHash);
  }

  /** All leases, for a new leader's lessor. */
  leases(): Iterable<LeaseRecord> {
    return this.#source.leases.values();
  }

  /** One lease; undefined if there is none. */
  lease(leaseId: string): LeaseRecord | undefined {
    return this.#source.leases.get(leaseId);
  }

  /** Keys attached to a lease, in their order. */
  attachedKeys(leaseId: string, wanted: KeySelection = {}): Promise<readonly Uint8Array[]> {
    return this.#views.use(({ sweeps, snapshot }) =>
      selectKeys(
        (from) => attachedKeyChunks(this.#engine, sweeps, leaseId, snapshot, from),
        wanted,
      ),
    );
  }

  /** The current and removed members (R59). */
  members(): MemberTable {
    return this.#source.members;
  }

  /** The active alarms (S27, S52). */
  alarms(): Alarms {
    return this.#source.alarms;
  }

  /** The users and roles. */
  auth(): AuthTable {
    return this.#source.auth;
  }

  /** Whether the write has an outcome, so that no further attempt can take effect (S54). */
  isDecided(writeId: WriteId): boolean {
    return typeof this.#source.sessions.lookUp(writeId) === 'object';
  }

  /** The layout on this member's disk. */
  schema(): number {
    return this.#position.schema;
  }

  /**
   * Applies whole entries; `confState` is the membership after the last of them. They share one
   * engine batch as far as possible. Gives the outcome of the last batch, as a promise only if it
   * had to wait or has failed. Concurrent calls run in order. A rejection is fatal (R95).
   */
  apply(
    entries: readonly StateEntry[],
    confState: Configuration,
  ): BatchResult | Promise<BatchResult> {
    return this.#serial.runAtOnce(() => runSteps(this.#apply(entries, confState)));
  }

  /** Reopens a state without history at a higher revision (S97). The caller retires this one. */
  raiseRevision(revision: Revision): Promise<StateStore> {
    return this.#serial.run(async () => {
      await this.flusher.idle();
      const position = { applied: this.#applied, flushed: this.flusher.flushed };
      await writeRaisedRevision(this.#options, position, revision);
      return StateStore.open(this.#options).finally(() => (this.#isClosed = true));
    });
  }

  /** Evaluates a read-only transaction on the current state, with the same errors as apply. */
  read(txn: Txn): Promise<TxnResult> {
    return this.#views.use(() => readTxn(txn, this));
  }

  /** A page of the sizes of stored versions. */
  sizes(request: SizesRequest): Promise<SizesPage> {
    return this.#views.use((view) => readSizes(request, view, this, this.#engine.location));
  }

  /** See {@link Removal.slice}. */
  compactSlice(recordsMax?: number): Promise<boolean> {
    return this.removal.slice(recordsMax);
  }

  /** Makes everything applied safe against a power cut; moves `durableAppliedIndex`. */
  flush(): Promise<void> {
    return this.flusher.request();
  }

  sizeBytes(): Promise<number> {
    return this.#views.use(() => this.#engine.sizeBytes());
  }

  /** The size that clients are told: without retained history. */
  visibleBytes(): Promise<number> {
    return this.retainer.size.visibleBytes();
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
  export(content: ExportContent = 'whole', isForPeer = content === 'whole'): StateExport {
    const omittedSessions = this.#sessionsHash.slice();
    const layout = content === 'backup' ? { omittedSessions } : { schema: this.schema() };
    return this.exports.open(layout, isForPeer);
  }

  /**
   * Called when another state replaces this one. Resolves when all pending work has ended and the
   * engine may be closed. Running reads finish normally, and exports fail.
   */
  async retire(): Promise<void> {
    this.#isClosed = true;
    this.exports.closeAll();
    await this.#serial.idle();
    await this.flusher.idle();
    await this.#views.drained();
  }

  /** Flushes, and leaves the engine open for its owner to close. Idempotent. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.exports.closeAll();
    await this.#serial.run(() => this.retainer.saveLast());
    await this.flusher.last();
    this.#views.close();
  }

  *#apply(entries: readonly StateEntry[], confState: Configuration): Steps<BatchResult> {
    assert(entries.length > 0, 'a batch has an entry');
    const { faults } = this.#options;
    for (let rest = entries; ;) {
      const batch = yield* stageBatch(rest, confState, this.#batchBase());
      const { records, outcome } = batch;
      this.retainer.addTo(batch);
      const stall = faults('applyBeforeBatch');
      if (stall) yield () => stall;
      const sync = this.syncEveryBatch && (batch.changesRules || !this.#engine.syncSoon);
      if (sync || outcome.sweeps.length > 0 || records.tryWrite?.() !== true) {
        this.#position = yield* waitFor(() => this.#writeBehindView(batch, sync));
      } else {
        // Nothing hides the batch from reads, so a test may crash here, but not stall.
        assert(!faults('applyAfterBatch'), 'a batch that was written at once is published at once');
        this.#position = batch.position;
      }
      if (this.syncEveryBatch) this.#engine.syncSoon?.();
      this.#publish(batch);
      const flushBegun = this.flusher.beginIfDue(this.#applied);
      if (flushBegun) yield () => flushBegun;
      if (outcome.entries.length === rest.length) return outcome;
      rest = rest.slice(outcome.entries.length);
    }
  }

  #batchBase(): BatchBase {
    const { applied, schema, sweeps } = this.#position;
    return {
      applied,
      schema,
      sweeps,
      engine: this.#engine,
      ranges: this.ranges,
      tuning: this.tuning,
      budget: this.#budget,
      source: this.#source,
      lookups: this.#lookups,
      encoders: this.#encoders,
      hashes: this.hashes,
    };
  }

  /** Waits for the engine, while reads see the earlier state. Gives the position to publish. */
  async #writeBehindView(
    { records, position }: StagedBatch,
    sync: boolean,
  ): Promise<StoredPosition> {
    this.#views.beginWrite();
    await records.write({ sync });
    await this.#options.faults('applyAfterBatch');
    return position.sweeps === this.#position.sweeps
      ? position
      : this.sweeper.makeReadable(position);
  }

  /** From here on reads see the batch; its events are queued in the same turn. */
  #publish({ staged, outcome }: StagedBatch): void {
    this.#source.advance(staged);
    for (const key of staged.changedKeys.values()) this.counter.apply(key, staged.revision);
    this.changes.apply(staged, outcome.sweeps.at(-1));
    for (const sweep of outcome.sweeps) {
      mark('sweep queued');
      this.#source.forget();
      this.counter.forget(sweep);
    }
    this.#sessionsHash.set(staged.sessions.hash);
    this.grownBytes += staged.grownBytes;
    for (const { events } of outcome.changes) {
      this.compactor.changesSinceSlice += events.length;
      this.retainer.size.applied(events);
    }
    this.sweeper.applied(outcome);
    this.#views.endWrite();
    this.#options.onApplied(outcome);
  }

  get #applied(): AppliedRecord {
    return this.#position.applied;
  }
}
