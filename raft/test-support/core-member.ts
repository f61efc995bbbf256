/**
 * One member of a cluster in memory: a `RawNode` with a model of its disk and its state machine.
 * Writes and applies form two pipelines, as ready.ts describes them, which the test advances one
 * step at a time. A crash loses what is not durable; the caller chooses how much.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import { SeededRandom, type Random } from '../../base/ports/random';
import {
  decodeConfChange,
  MemoryLog,
  nextConfState,
  RawNode,
  type ConfState,
  type Entry,
  type HardState,
  type Index,
  type InstallSnapshot,
  type MemberId,
  type Message,
  type RaftSettings,
  type ReadState,
  type Ready,
  type SnapshotMeta,
  type StorageAppendAck,
} from '../core';
import { checkEveryStep } from './check-every-step';

/** The settings and initial durable state of a {@link CoreMember}. */
export interface CoreMemberOptions {
  readonly id: MemberId;
  readonly confState: ConfState;
  readonly settings: RaftSettings;
  readonly random: Random;
  readonly isRemovedMember?: ((id: MemberId) => boolean) | undefined;
  /** What is durable at first. */
  readonly hardState?: HardState | undefined;
  readonly entries?: readonly Entry[] | undefined;
}

/** A state machine's contents, as sent in a snapshot. */
export interface MemberSnapshot {
  readonly meta: SnapshotMeta;
  readonly initialConfState: ConfState;
  readonly applied: readonly Entry[];
}

/** Which pending writes and applied entries survive a crash. */
export interface CrashOptions {
  readonly writesKept?: number;
  readonly appliedLost?: number;
  readonly isSwitched?: boolean;
}

/** Callbacks for the events in a member. */
export interface CoreObserver {
  /** A leader has to send its state to a member. */
  onSnapshotDue(member: CoreMember, to: MemberId): void;
  /** The state of a member was replaced. */
  onInstalled(member: CoreMember, snapshot: MemberSnapshot): void;
  /** The entry and, if it changed it, the configuration are in effect on this member. */
  onApplied(member: CoreMember, entry: Entry): void;
  onRead(member: CoreMember, read: ReadState): void;
  /** Just before the message leaves for a peer. */
  onSend(member: CoreMember, message: Message): void;
}

/** A core with its simulated disk and state machine. */
export class CoreMember {
  readonly id: MemberId;
  readonly #options: CoreMemberOptions;
  readonly #observer: CoreObserver;
  readonly #outbox: Message[];
  /** Durable, except for the hard state: a new commitIndex alone is written without a sync. */
  readonly log: MemoryLog;
  /** The hard state of the last synced write. */
  durableHardState: HardState | undefined;
  /** What the state machine holds, from index 1 on. */
  readonly applied: Entry[] = [];
  /** The configuration before the first applied entry. */
  #initialConfState: ConfState;
  /** Fully received snapshots, kept until installed or superseded. */
  #received: MemberSnapshot[] = [];
  /** The last snapshot installed. */
  #installed: SnapshotMeta | undefined;
  #node: RawNode | undefined;
  #incarnation = 0;
  /** Readys taken but not stored yet. */
  #writes: Ready[] = [];
  /** Entries taken but not applied yet. */
  #applies: Entry[] = [];
  /** Acknowledgements given since the last start. */
  #acks: StorageAppendAck[] = [];

  constructor(options: CoreMemberOptions, observer: CoreObserver, outbox: Message[]) {
    checkEveryStep();
    this.id = options.id;
    this.#options = options;
    this.#observer = observer;
    this.#outbox = outbox;
    this.#initialConfState = options.confState;
    this.log = new MemoryLog(options.confState);
    this.log.append(options.entries ?? []);
    this.durableHardState = options.hardState;
    this.start();
  }

  get isUp(): boolean {
    return this.#node !== undefined;
  }

  /** The running core. */
  get node(): RawNode {
    assert(this.#node !== undefined, 'the member runs', { id: this.id });
    return this.#node;
  }

  /** Writes handed out and not durable. */
  get pendingWrites(): number {
    return this.#writes.length;
  }

  /** Entries handed out and not applied. */
  get pendingApplies(): number {
    return this.#applies.length;
  }

  /** Starts from what is durable. */
  start(): void {
    assert(this.#node === undefined, 'the member is down', { id: this.id });
    this.#incarnation += 1;
    if (this.durableHardState !== undefined) this.log.setHardState(this.durableHardState);
    if (this.#installed !== undefined && this.log.firstIndex() <= this.#installed.index) {
      // The state was switched, but the log has no mark of it (R44).
      this.log.installSnapshot(this.#installed);
      mark('install finished at open');
    }
    this.log.setConfState(this.confState);
    this.#node = new RawNode({
      config: { ...this.#options.settings, id: this.id, incarnation: this.#incarnation },
      log: this.log,
      random: this.#options.random.fork(`start ${this.#incarnation}`),
      appliedIndex: this.applied.length as Index,
      isRemovedMember: this.#options.isRemovedMember ?? (() => false),
    });
  }

  /**
   * Crashes the member. The first `writesKept` pending writes survive, unacknowledged. If the next
   * one installs a snapshot, `isSwitched` means that the state has switched but the log has not
   * (R44).
   */
  crash(options: CrashOptions = {}): void {
    const { writesKept = 0, appliedLost = 0, isSwitched = false } = options;
    for (const ready of this.#writes.slice(0, writesKept)) this.#store(ready);
    const next = this.#writes[writesKept]?.snapshot;
    if (isSwitched && next !== undefined) this.#switchState(next);
    this.#writes = [];
    this.#applies = [];
    this.#acks = [];
    this.#received = [];
    this.#node = undefined;
    // What the log has released, or never had, is durable in the state (R40, R43).
    const durable = Math.max(this.log.firstIndex() - 1, this.#installed?.index ?? 0);
    const left = Math.max(durable, this.applied.length - appliedLost);
    if (left < this.applied.length) this.applied.length = left;
  }

  /** Releases the applied entries, except the last `kept` (R40). */
  release(kept: number): void {
    this.log.release(Math.max(0, this.applied.length - kept) as Index);
  }

  /** A snapshot of the current state; undefined if nothing is applied. */
  snapshot(): MemberSnapshot | undefined {
    const last = this.applied.at(-1);
    if (last === undefined) return undefined;
    return {
      meta: { index: last.index, term: last.term, confState: this.confState },
      initialConfState: this.#initialConfState,
      applied: [...this.applied],
    };
  }

  /** Delivers a fully received snapshot. */
  receive(message: InstallSnapshot, snapshot: MemberSnapshot): void {
    this.node.step(message);
    if (this.node.pendingSnapshot === message.meta) this.#received.push(snapshot);
  }

  /** Takes a Ready if there is one: sends what may leave at once, queues the rest. */
  take(): boolean {
    if (!this.node.hasReady) return false;
    const ready = this.node.ready();
    for (const message of ready.messages) this.#send(message);
    this.#writes.push(ready);
    this.#applies.push(...ready.committedEntries);
    for (const read of ready.readStates) this.#observer.onRead(this, read);
    for (const to of ready.snapshotsDue) this.#observer.onSnapshotDue(this, to);
    return true;
  }

  /** Stores the oldest write, acknowledges it and lets its messages go. */
  storeOne(): boolean {
    const ready = this.#writes.shift();
    if (ready === undefined) return false;
    this.#store(ready);
    if (ready.snapshot !== undefined) this.node.storageInstalled(ready.snapshot);
    if (ready.appendAck !== undefined) {
      this.#acks.push(ready.appendAck);
      this.node.storageAppended(ready.appendAck);
    }
    for (const message of ready.messagesAfterAppend) {
      if (message.to === this.id) this.node.step(message);
      else this.#send(message);
    }
    return true;
  }

  /** Repeats an acknowledgement since the last start, possibly for a replaced entry. */
  repeatAck(random: Random): void {
    if (this.#acks.length > 0) this.node.storageAppended(random.pick(this.#acks));
  }

  /** Applies the next entry. */
  applyOne(): boolean {
    const entry = this.#applies.shift();
    if (entry === undefined) return false;
    assert(entry.index === this.applied.length + 1, 'each index is applied once, in order (R32)', {
      id: this.id,
      index: entry.index,
      applied: this.applied.length,
    });
    this.applied.push(entry);
    if (entry.kind === 'confChange') this.node.applyConfChange(this.confState, entry.index);
    else this.node.storageApplied(entry.index);
    this.#observer.onApplied(this, entry);
    return true;
  }

  /** The configuration as of the applied index, which a state machine stores with it (R60). */
  get confState(): ConfState {
    return this.applied.reduce(confStateAfter, this.#initialConfState);
  }

  #store(ready: Ready): void {
    if (ready.snapshot !== undefined) {
      this.#switchState(ready.snapshot);
      this.log.installSnapshot(ready.snapshot);
    }
    this.log.append(ready.entries);
    if (ready.hardState !== undefined) this.log.setHardState(ready.hardState);
    // An unsynced write is not durable itself, but the next sync makes it so.
    if (ready.mustSync) this.durableHardState = this.log.initialState().hardState;
  }

  #switchState(meta: SnapshotMeta): void {
    const snapshot = this.#received.find((received) => received.meta === meta);
    assert(snapshot !== undefined, 'what is installed was received', { index: meta.index });
    this.#received = this.#received.filter((received) => received.meta.index > meta.index);
    this.applied.splice(0, this.applied.length, ...snapshot.applied);
    this.#initialConfState = snapshot.initialConfState;
    this.#installed = meta;
    // The snapshot covers the queued entries up to its index.
    this.#applies = this.#applies.filter((entry) => entry.index > meta.index);
    this.#observer.onInstalled(this, snapshot);
  }

  #send(message: Message): void {
    this.#observer.onSend(this, message);
    this.#outbox.push(message);
  }
}

/** The configuration after applying an entry. A rejected change has no effect. */
function confStateAfter(confState: ConfState, { kind, data }: Entry): ConfState {
  if (kind !== 'confChange') return confState;
  const next = nextConfState(confState, decodeConfChange(data));
  return next.kind === 'changed' ? next.confState : confState;
}

/** A seeded random source for tests. */
export function testRandom(seed: string | number): Random {
  return new SeededRandom(String(seed));
}
