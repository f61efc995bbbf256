/**
 * Wraps a replica's current `StateStore`, which a received snapshot may replace during reads. The
 * switch is transparent except for its callback: running reads finish on the old state, and later
 * ones start on the new one, whose revision is never lower (R85).
 *
 * Order of an installation (R43): received, checked and flushed beside · pointer switched, durably
 * · [Raft's log gets its mark] · old state dropped. A crash leaves the old state or the new one,
 * and the new one names its snapshot until the mark is known to be there (R44).
 */
import { assert } from '../../base/assert';
import { noFaults } from '../../base/ports/fault-point';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { SnapshotMeta, SnapshotSink, StateSnapshot } from '../../raft';
import type { EngineSet, KvEngine } from '../engine';
import { isCorruption, storeError, type StoreError } from '../errors';
import {
  StateStore,
  type BatchResult,
  type Configuration,
  type StateEntry,
  type StateStoreOptions,
} from '../state';
import { DamagePolicy } from './damage-policy';
import { SnapshotReceiver } from './snapshots/snapshot-receiver';
import { takeSnapshot } from './snapshots/take-snapshot';

/** A state that a snapshot or a raise may replace. Read `current` again after every wait. */
export interface ServedState {
  current: StateStore;
  /** Absent in a store that is no member. Background work that meets corruption then ends it. */
  readonly damage?: DamagePolicy;
}

/** For a reader that waits between its reads: each goes to the state that is current then. */
export function following(
  state: ServedState,
): Pick<StateStore, 'ranges' | 'events' | 'index' | 'revision' | 'compactRevision'> {
  return {
    get ranges() {
      return state.current.ranges;
    },
    get events() {
      return state.current.events;
    },
    get index() {
      return state.current.index;
    },
    revision: () => state.current.revision(),
    compactRevision: () => state.current.compactRevision(),
  };
}

/** The storage and settings of a {@link ReplicaState}. */
export interface ReplicaStateOptions {
  readonly engines: EngineSet;
  /** The engine set's active engine. */
  readonly engine: KvEngine;
  /** Options for this state and each one that replaces it. */
  readonly store: Omit<StateStoreOptions, 'engine' | 'syncEveryBatch' | 'onFlushDamage'>;
  /** Without it, a state with one voter counts as that voter's. */
  readonly memberId?: string;
  /** See `ReplicaConfig`. */
  readonly votesOnceCaughtUp?: boolean | undefined;
  /** The state has just replaced a corrupt one. */
  readonly isRebuilt?: boolean;
  readonly random: Random;
  readonly logger?: Logger;
  /** Called when corruption must end this member, after it was recorded (S7). */
  readonly onDamage: (error: StoreError) => void;
}

/** The active state, along with snapshots being received and states being retired. */
export class ReplicaState implements ServedState {
  readonly damage: DamagePolicy;
  readonly #options: ReplicaStateOptions;
  #current: StateStore;
  /** Replaced, and not dropped yet. */
  #replaced: StateStore[] = [];
  #receiving: SnapshotReceiver | undefined;
  /** Completely received, and not installed yet. */
  #received: SnapshotReceiver[] = [];
  #wasOfferedSnapshot = false;
  /** What an export of the records has met. Each further one would read up to it in vain. */
  #unreadable: StoreError | undefined;

  /** Checks what the engine holds. */
  static async open(options: ReplicaStateOptions): Promise<ReplicaState> {
    const { store, engine } = options;
    const onFlushDamage = (error: StoreError): void => void opened.state?.damage.report(error);
    const opened: { state?: ReplicaState } = {};
    const current = await StateStore.open({ ...store, engine, onFlushDamage });
    return (opened.state = new ReplicaState(options, current));
  }

  private constructor(options: ReplicaStateOptions, current: StateStore) {
    const { memberId, logger, store, onDamage: end } = options;
    this.#options = options;
    this.#current = current;
    this.damage = new DamagePolicy({ state: this, memberId, clock: store.clock, logger, end });
    current.syncEveryBatch = isAlone(current.applied().confState);
  }

  get current(): StateStore {
    return this.#current;
  }

  /** Only for the same state, reopened on the same engine. */
  set current(reopened: StateStore) {
    this.#current = reopened;
  }

  get isReceiving(): boolean {
    return this.#receiving?.isDiscarded === false;
  }

  /** Whether a transfer has begun since the start, even one that has failed or is not installed. */
  get wasOfferedSnapshot(): boolean {
    return this.#wasOfferedSnapshot;
  }

  apply(
    entries: readonly StateEntry[],
    confState: Configuration,
  ): BatchResult | Promise<BatchResult> {
    // A sole voter's state is the only second copy of its WAL (S6).
    this.#current.syncEveryBatch = isAlone(confState);
    const outcome = this.#current.apply(entries, confState);
    if (!(outcome instanceof Promise)) return outcome;
    return outcome.catch(async (error: unknown) => {
      await this.damage.record(error);
      throw error;
    });
  }

  /** The snapshot that the state was installed from, while the log may lack its mark (R44). */
  installedSnapshot(): SnapshotMeta | undefined {
    // The state stores the same values, without Raft's branded types.
    return this.#current.installedSnapshot() as SnapshotMeta | undefined;
  }

  /** With `isFallback`, it consists of records whatever the state's size. */
  async snapshot(signal?: AbortSignal, isFallback = false): Promise<StateSnapshot> {
    if (this.#unreadable !== undefined) throw this.#unreadable;
    const sendsRecords = isFallback || this.damage.found !== undefined;
    const onError = (error: unknown): never => {
      const stays = isCorruption(error) && this.damage.report(error) === 'alarm';
      if (stays && sendsRecords) this.#unreadable = error;
      throw error;
    };
    const options = { ...this.#options, signal, isFallback: sendsRecords, onError };
    return takeSnapshot(this.#current, options).catch(onError);
  }

  async receive(_id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink> {
    this.#wasOfferedSnapshot = true;
    await this.#receiving?.abort();
    const { engines, store } = this.#options;
    const receiver = await SnapshotReceiver.begin({
      engines,
      clusterId: store.clusterId,
      header,
      tuning: store.tuning,
      filesRefusal: this.#filesRefusal(meta),
      onFinished: (each) => {
        this.#receiving = undefined;
        this.#received = [...this.#received.filter(({ isDiscarded }) => !isDiscarded), each];
      },
    });
    if (!isOf(meta, receiver)) {
      await receiver.abort();
      const { index } = receiver.applied;
      throw storeError(
        'STORE_CORRUPT',
        `Snapshot index mismatch: expected ${meta.index}, got ${index}`,
      );
    }
    this.#receiving = receiver;
    return receiver;
  }

  /** `onSwitched` is called in the very turn in which the new state is in use. */
  async install(meta: SnapshotMeta, onSwitched: () => void): Promise<void> {
    const receiver = this.#received.find((each) => isOf(meta, each) && !each.isDiscarded);
    assert(receiver !== undefined, 'a snapshot is received before it is installed (R43)', {
      index: meta.index,
    });
    const { engine, built } = receiver.take();
    this.#received = this.#received.filter((each) => each !== receiver);
    const { engines, store } = this.#options;
    const onFlushDamage = (error: StoreError): void => void this.damage.report(error);
    const next = await StateStore.open({ ...store, engine, onFlushDamage }, built);
    this.#checkForward(next);
    next.syncEveryBatch = isAlone(next.applied().confState);
    const { faults = noFaults } = store;
    await faults('installBeforeSwitch');
    await engines.switchTo(engine);
    await faults('installAfterSwitch');
    this.#replaced.push(this.#current);
    this.#current = next;
    onSwitched();
  }

  async installed(): Promise<void> {
    const { engines, store } = this.#options;
    const { faults = noFaults } = store;
    await this.#current.forgetInstalled();
    await faults('installBeforeDrop');
    const { index } = this.#current.applied();
    const stale = this.#received.filter(({ applied }) => applied.index <= index);
    this.#received = this.#received.filter(({ applied }) => applied.index > index);
    for (const each of stale) await each.abort();
    const replaced = this.#replaced;
    this.#replaced = [];
    // Wait for readers first, because closing the engine would fail reads that could finish.
    for (const each of replaced) await each.retire();
    await engines.dropOthers();
  }

  /** Flushes, and closes the engine set. */
  async close(): Promise<void> {
    await this.#receiving?.abort();
    // An engine has background work, which must end even if the flush fails.
    await this.#current.close().finally(() => this.#options.engines.close());
  }

  /** Files are served before their records are checked, which these two cases cannot risk (S75). */
  #filesRefusal({ confState }: SnapshotMeta): string | undefined {
    const { isRebuilt = false, votesOnceCaughtUp = false } = this.#options;
    // The leader's files may be what has failed the check.
    if (isRebuilt) return 'its last state was corrupt';
    // If a second voter stopped, there would be no quorum, and no healthy state to rebuild from.
    return votesOnceCaughtUp && isAlone(confState) ? 'it becomes the second voter' : undefined;
  }

  #checkForward(next: StateStore): void {
    const current = this.#current;
    const isForward =
      next.applied().index > current.applied().index &&
      next.revision() >= current.revision() &&
      next.compactRevision() >= current.compactRevision();
    assert(isForward, 'a snapshot never takes a state back (R41, R85)', {
      index: next.applied().index,
      from: current.applied().index,
      revision: next.revision(),
      fromRevision: current.revision(),
    });
  }
}

/** Whether the receiver's header is of this very snapshot. */
function isOf({ index, term }: SnapshotMeta, { applied }: SnapshotReceiver): boolean {
  return applied.index === index && applied.term === term;
}

/** Whether a cluster has a single voter. */
function isAlone({ voters, votersOutgoing }: Configuration): boolean {
  return voters.length === 1 && votersOutgoing.length === 0;
}

/** Whether this member is the only voter, so that every entry in its log will be committed. */
export function isSoleVoter(state: StateStore, memberId: string): boolean {
  const { confState } = state.applied();
  return isAlone(confState) && confState.voters.includes(memberId);
}
