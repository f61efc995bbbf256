/**
 * The replicated state on an engine. `apply` is its only write path: it evaluates commands, writes
 * one engine batch that also advances the applied index (S1, R60), and then publishes it to reads
 * and watches. Flushes, physical compaction and the storing of the index are
 * serialized with it.
 */
import { assert } from '../../base/assert';
import { emptyHash128, hash128ToHex } from '../../base/encoding/hash128';
import { mark } from '../../base/mark';
import { Serial } from '../../base/async/serial';
import { runSteps, type Steps } from '../../base/async/steps';
import { delay } from '../../base/ports/clock';
import { hasAlarm, type Alarms } from '../alarm';
import type { AuthTable } from '../auth';
import type { KvEngine } from '../engine';
import type { Revision, Txn, TxnResult } from '../kv';
import type { KeySelection } from '../lease';
import { makeEncoders, META_KEYS, RecordCache } from '../mvcc';
import type { AppliedRecord, Configuration, KeyIndex, LeaseRecord, MemberTable } from '../mvcc';
import type { StoreTuning } from '../tuning';
import type { SizesPage, SizesRequest } from '../version-size';
import type { WriteId } from '../write-id';
import type { AppliedPosition, BatchResult, StateEntry } from './apply/batch-result';
import { BatchEvents } from './apply/batch-events';
import { CurrentTables } from './apply/current-tables';
import { stageBatch, type BatchBase, type StagedBatch } from './apply/stage-batch';
import { choreQueue } from './chore-queue';
import { Compactor } from './compactor';
import { usedBytesOf } from './fill';
import { Flusher } from './flusher';
import { IndexStore } from './index-store';
import { StateChecks } from './integrity/state-checks';
import { StateHashes } from './integrity/state-hashes';
import { loadState, type LoadedState } from './open';
import type { OpenedIndex } from './open-index';
import { attachedKeys } from './read/attached-keys';
import type { ScanSource } from './read/change-scan';
import { EventReader } from './read/event-reader';
import { RangeReader } from './read/range-reader';
import { readTxn } from './read/read-txn';
import { ReadViews } from './read/read-view';
import { RecordReader } from './read/record-reader';
import { TurnBudget } from './read/turn-budget';
import { readSizes } from './read/version-sizes';
import { Reclaimer } from './reclaimer';
import { Removal } from './removal';
import { RetainedReader } from './retained/retained-reader';
import { Retainer } from './retained/retainer';
import type { FileSource } from './snapshot/file-export';
import { OpenExports } from './snapshot/open-exports';
import { writeRaisedRevision } from './snapshot/raise-revision';
import type { ExportContent, StateExport } from './snapshot/state-export';
import { STATE_DEFAULTS, type StateStoreOptions } from './state-options';
import { measureTables, type TableSizes } from './table-sizes';

/** The state of one replica. */
export class StateStore {
  readonly #options: Required<StateStoreOptions>;
  readonly #engine: KvEngine;
  readonly #views: ReadViews;
  readonly #source: CurrentTables;
  readonly #scanSource: ScanSource;
  readonly #batchBase: BatchBase;
  /** Shares of the visible state hash. The index and the session table can be a batch ahead. */
  readonly #published = { keysHash: emptyHash128(), sessionsHash: emptyHash128() };
  readonly #serial = new Serial();
  #applied: AppliedRecord;
  /** The snapshot that this state was installed from, while the Raft log may lack its mark. */
  #installed: AppliedPosition | undefined;
  #isClosed = false;

  /** Gets, lists and counts. */
  readonly ranges: RangeReader;
  /** All keys and their versions. It can be a batch ahead of {@link revision}. */
  readonly index: KeyIndex;
  readonly indexStore: IndexStore;
  readonly cache: RecordCache;
  /** Old events for watches. */
  readonly events: EventReader;
  /** Recent state hashes, for comparison with other members. */
  readonly hashes: StateHashes;
  readonly tuning: StoreTuning;
  readonly flusher: Flusher;
  readonly compactor: Compactor;
  readonly retainer: Retainer;
  /** Reads below the compact revision. */
  readonly retained: RetainedReader;
  readonly removal: Removal;
  readonly reclaimer: Reclaimer;
  readonly checks: StateChecks;
  readonly exports: OpenExports;
  readonly fileSource: FileSource;
  /** What puts and tables have added to the state's size since it was opened. */
  grownBytes = 0;
  /** Whether each batch is synced: in the background, if the engine can do that (S6). */
  syncEveryBatch: boolean;

  /** Opens and checks a state, like `openState`. Fails with `STORE_CORRUPT` or `STORE_INVALID`. */
  static async open(options: StateStoreOptions, built?: OpenedIndex): Promise<StateStore> {
    return new StateStore(options, await loadState(options, built));
  }

  private constructor(options: StateStoreOptions, opened: LoadedState) {
    this.#options = { ...STATE_DEFAULTS, ...options };
    const { engine, clusterId, tuning, faults, clock, onFlushDamage } = this.#options;
    const { index, baseRevision } = opened;
    this.#engine = engine;
    this.index = index;
    this.tuning = tuning;
    this.#applied = opened.applied;
    this.syncEveryBatch = this.#options.syncEveryBatch;
    this.#installed = opened.installed;
    const cache = (this.cache = new RecordCache(tuning.recordCache));
    this.#source = new CurrentTables(opened, cache);
    this.#publishHashes();
    const applied = (): AppliedRecord => this.#applied;
    const isClosed = (): boolean => this.#isClosed;
    const removableBelow = (): Revision => this.retainer.removableBelow;
    const views = (this.#views = new ReadViews(() => {
      const { revision, compactRevision } = this.#applied;
      const { retainedRevision } = this.retainer;
      return { revision, compactRevision, retainedRevision, baseRevision, tuning };
    }, isClosed));
    const records = new RecordReader({ engine, cache, tuning, clock });
    const serial = choreQueue(this.#serial);
    const parts = { engine, cache, index, records, serial, views, tuning, faults, clock };
    const common = { ...parts, applied, isClosed, removableBelow };
    this.#scanSource = parts;
    const hashes = (this.hashes = new StateHashes(applied, tuning.hashInterval));
    const compactor = (this.compactor = new Compactor(common, opened.compactDone));
    const flusher = (this.flusher = new Flusher({ ...common, onFlushDamage }, opened.flushed));
    this.reclaimer = new Reclaimer({ ...common, flusher });
    const dropIndex = (): Promise<void> => this.indexStore.dropForErasure();
    const retention = { ...common, flusher, dropIndex, isOn: this.#options.retainsHistory };
    const retainer = (this.retainer = new Retainer(retention, opened.retained));
    if (compactor.compactDone < removableBelow()) mark('compaction resumed after crash');
    const indexStore = (this.indexStore = new IndexStore(
      {
        ...common,
        flusher,
        touchedBelow: () => compactor.touchedBelow,
        isErasing: () => retainer.passes.erasing.aborted,
        isOn: this.#options.storesIndex,
      },
      opened,
    ));
    const isFull = (): boolean => hasAlarm(this.alarms(), 'noSpace');
    this.removal = new Removal({ ...common, flusher, compactor, indexStore, retainer, isFull });
    this.ranges = new RangeReader(common);
    this.events = new EventReader(common, views);
    this.retained = new RetainedReader({ ...common, retainer });
    this.exports = new OpenExports({ ...common, clusterId, published: this.#published });
    this.fileSource = { ...common, retainer };
    this.checks = new StateChecks({ ...common, export: () => this.export('retained') });
    const budget = new TurnBudget(this.ranges, clock && (() => delay(clock, 0)));
    this.#batchBase = { ...parts, source: this.#source, encoders: makeEncoders(), hashes, budget };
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

  /** 32 hex digits over all live keys: equal on all members at one index. */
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

  /** Keys attached to a lease, in their order. It waits for a batch that is being applied. */
  async attachedKeys(leaseId: string, wanted: KeySelection = {}): Promise<readonly Uint8Array[]> {
    return this.#serial.runAtOnce(() => attachedKeys(this.index, leaseId, wanted));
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
      await writeRaisedRevision(this.#engine, position, revision);
      return StateStore.open(this.#options).finally(() => (this.#isClosed = true));
    });
  }

  /** Evaluates a read-only transaction on the current state, with the same errors as apply. */
  read(txn: Txn): Promise<TxnResult> {
    return this.#views.use(() => readTxn(txn, this));
  }

  /** A page of the sizes of stored versions. */
  sizes(request: SizesRequest): Promise<SizesPage> {
    return this.#views.use((view) => readSizes(request, view, this.#scanSource, this.ranges));
  }

  /** See {@link Removal.historySlice}. */
  compactSlice(recordsMax?: number): Promise<boolean> {
    return this.removal.historySlice(recordsMax);
  }

  /** Makes everything applied safe against a power cut; moves `durableAppliedIndex`. */
  flush(): Promise<void> {
    return this.flusher.request();
  }

  /** The engine's directory. */
  get location(): string {
    return this.#engine.location;
  }

  sizeBytes(): Promise<number> {
    return this.#views.use(() => this.#engine.sizeBytes());
  }

  /** See {@link usedBytesOf}. */
  usedBytes(): number {
    return usedBytesOf(this.index, this.tableSizes(), this.#applied.compactRevision);
  }

  tableSizes(): TableSizes {
    return measureTables(this.#source);
  }

  /** A running total of the records that were removed, and may still be in the files. */
  removedBytes(): number {
    return this.index.history.removedBytes + this.#source.removedBytes;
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
    return this.exports.open(content);
  }

  /**
   * Called when another state replaces this one. Resolves when all pending work has ended and the
   * engine may be closed. Running reads finish normally, and exports fail.
   */
  async retire(): Promise<void> {
    this.#isClosed = true;
    this.exports.closeAll();
    await this.indexStore.idle();
    await this.#serial.idle();
    await this.flusher.idle();
    await this.#views.drained();
    this.cache.close();
  }

  /** Flushes, and leaves the engine open for its owner to close. Idempotent. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.exports.closeAll();
    this.cache.close();
    await this.#serial.run(() => this.retainer.saveLast());
    const isDamaged = this.checks.hasFailedScrub || this.checks.engineDamage !== undefined;
    await this.indexStore.last(isDamaged);
    // A new table can make LevelDB merge the damaged one. The WAL has what is not flushed (S7).
    await (isDamaged ? this.flusher.idle() : this.flusher.last());
  }

  *#apply(entries: readonly StateEntry[], confState: Configuration): Steps<BatchResult> {
    assert(entries.length > 0, 'a batch has an entry');
    const { faults, wantsPrevious } = this.#options;
    for (let rest = entries; ;) {
      const batch = yield* stageBatch(rest, confState, this.#applied, this.#batchBase);
      const { records, staged, results } = batch;
      this.retainer.addTo(batch);
      const stall = faults('applyBeforeBatch');
      if (stall) yield () => stall;
      const events = new BatchEvents(staged.revisions, batch.tools, wantsPrevious);
      let listed = yield* events.complete();
      const sync = this.syncEveryBatch && (batch.changesRules || !this.#engine.syncSoon);
      if (sync || records.tryWrite?.() !== true) {
        this.exports.unpublished = staged;
        yield () => records.write({ sync }).then(() => faults('applyAfterBatch'));
        listed = yield* events.complete();
      } else {
        // Nothing hides the batch from exports, so a test may crash here, but not stall.
        assert(!faults('applyAfterBatch'), 'a batch that was written at once is published at once');
      }
      if (this.syncEveryBatch) this.#engine.syncSoon?.();
      const isAll = results.length === rest.length;
      const outcome = this.#publish(batch, isAll ? rest : rest.slice(0, results.length), listed);
      const flushBegun = this.flusher.beginIfDue(this.#applied);
      if (flushBegun) yield () => flushBegun;
      if (isAll) return outcome;
      rest = rest.slice(results.length);
    }
  }

  /** From here on reads see the batch; its events are queued in the same turn. */
  #publish(
    { staged, applied, results }: StagedBatch,
    entries: readonly StateEntry[],
    { changes, unlisted }: Pick<BatchResult, 'changes' | 'unlisted'>,
  ): BatchResult {
    this.#applied = applied;
    this.#source.advance(staged);
    this.#publishHashes();
    this.exports.unpublished = undefined;
    let changeCount = 0;
    for (const revision of staged.revisions) changeCount += revision.changeCount;
    this.grownBytes += staged.grownBytes;
    this.compactor.changesSinceSlice += changeCount;
    this.indexStore.applied(changeCount, staged.grownBytes);
    const { revision, compactRevision, index: appliedIndex } = applied;
    const outcome = {
      entries,
      results,
      changes,
      unlisted,
      revision,
      compactRevision,
      appliedIndex,
    };
    this.#options.onApplied(outcome);
    return outcome;
  }

  #publishHashes(): void {
    this.#published.keysHash.set(this.index.hash);
    this.#published.sessionsHash.set(this.#source.sessions.hash);
  }
}
