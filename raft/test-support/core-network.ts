/**
 * A cluster of cores in memory. `run` takes everything to a fixed point, in a fixed order; the
 * faults are cut links, messages dropped, held or duplicated, stuck disks, and crashes. Time passes
 * only when the test ticks.
 */
import { assert } from '../../base/assert';
import { sourceOf } from '../../base/test-support/wait';
import {
  RAFT_DEFAULTS,
  simpleConfState,
  type ConfChange,
  type ConfState,
  type Entry,
  type HardState,
  type Index,
  type MemberId,
  type Message,
  type ProposeConfChangeResult,
  type ProposeResult,
  type RaftSettings,
  type RaftStatus,
  type ReadIndexResult,
  type ReadState,
  type SnapshotMeta,
} from '../core';
import { CoreChecker } from './core-checker';
import {
  CoreMember,
  testRandom,
  type CoreObserver,
  type CrashOptions,
  type MemberSnapshot,
} from './core-member';

/** A member's initial durable state. */
export interface InitialMember {
  readonly hardState?: HardState;
  readonly entries?: readonly Entry[];
  /** This member's configuration, if it differs from the cluster's. */
  readonly confState?: ConfState;
}

/** A cluster to build. */
export interface CoreNetworkOptions {
  readonly ids: readonly MemberId[];
  /** By default all members are voters. */
  readonly confState?: ConfState;
  readonly settings?: Partial<RaftSettings>;
  readonly seed?: string | number;
  /** What the table of removed members says (R56). */
  readonly isRemovedMember?: (id: MemberId) => boolean;
  readonly initial?: ReadonlyMap<MemberId, InitialMember>;
}

/** Selects the messages that a fault applies to. */
export type MessageFilter = (message: Message) => boolean;

const ROUNDS_MAX = 10_000;

/** A cluster of cores with faults. */
export class CoreNetwork implements CoreObserver {
  readonly members = new Map<MemberId, CoreMember>();
  readonly checker: CoreChecker;
  /** Reads that ended, by member. */
  readonly reads = new Map<MemberId, ReadState[]>();
  /** Undelivered messages, in the order sent. */
  readonly inFlight: Message[] = [];
  /** Everything that was ever sent. */
  readonly sent: Message[] = [];
  readonly #cut = new Set<string>();
  readonly #stuckDisks = new Set<MemberId>();
  readonly #stuckApplies = new Set<MemberId>();
  /** The contents of snapshots, which travel beside their messages. */
  readonly #snapshots = new WeakMap<SnapshotMeta, MemberSnapshot>();
  #drops: MessageFilter[] = [];
  #holds: { readonly filter: MessageFilter; readonly held: Message[] }[] = [];

  readonly #options: CoreNetworkOptions;

  constructor(options: CoreNetworkOptions) {
    this.#options = options;
    this.checker = new CoreChecker(options.confState ?? simpleConfState(options.ids));
    for (const id of options.ids) this.add(id);
  }

  /**
   * Starts a new member with the initial configuration. One added later is not in it, and stays
   * passive until the log adds it. With an empty `confState` it cannot interpret the log, and needs
   * a snapshot (R42).
   */
  add(id: MemberId, confState?: ConfState): void {
    assert(!this.members.has(id), 'an id is never used again (R56)', { id });
    const { ids, settings, seed, initial } = this.#options;
    const member = new CoreMember(
      {
        id,
        confState: confState ?? this.#options.confState ?? simpleConfState(ids),
        // Scripted tests decide which member campaigns, and when.
        settings: { ...RAFT_DEFAULTS, isFirstCampaignAtOnce: false, ...settings },
        random: testRandom(seed ?? 'core-network').fork(id),
        isRemovedMember: this.#options.isRemovedMember,
        ...initial?.get(id),
      },
      this,
      this.inFlight,
    );
    this.members.set(id, member);
    this.reads.set(id, []);
  }

  /** A member by id. */
  member(id: MemberId): CoreMember {
    const member = this.members.get(id);
    assert(member !== undefined, 'the member is of this network', { id });
    return member;
  }

  status(id: MemberId): RaftStatus {
    return this.member(id).node.status();
  }

  /** The running leader with the highest term. */
  get leaderId(): MemberId | undefined {
    let best: RaftStatus | undefined;
    for (const member of this.members.values()) {
      if (!member.isUp) continue;
      const status = member.node.status();
      if (status.role === 'leader' && status.term > (best?.term ?? -1)) best = status;
    }
    return best?.id;
  }

  /** The terms of a member's log, from index 1 on. */
  terms(id: MemberId): readonly number[] {
    const { node } = this.member(id);
    return Array.from(
      { length: node.status().lastIndex },
      (_, place) => node.termAt((place + 1) as Index) ?? -1,
    );
  }

  /** A member's applied commands, without empty entries and membership changes. */
  data(id: MemberId): readonly string[] {
    return this.member(id)
      .applied.filter(({ kind, data }) => kind === 'normal' && data.length > 0)
      .map(({ data }) => Buffer.from(data).toString());
  }

  /** Runs to a fixed point without advancing time. */
  run(): void {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      let isMoved = false;
      for (const member of this.members.values()) {
        if (member.isUp && this.drive(member)) isMoved = true;
      }
      for (const message of this.inFlight.splice(0)) {
        isMoved = true;
        this.deliver(message);
      }
      if (!isMoved) return;
    }
    throw new Error(`Cannot reach a fixed point: received ${ROUNDS_MAX} rounds`);
  }

  /** Takes a member's work and moves its pipelines; whether anything happened. */
  drive(member: CoreMember): boolean {
    let isMoved = member.take();
    while (!this.#stuckDisks.has(member.id) && member.storeOne()) isMoved = true;
    while (!this.#stuckApplies.has(member.id) && member.applyOne()) isMoved = true;
    this.checker.check(member);
    return isMoved;
  }

  /** Delivers a message, unless a fault intercepts it. */
  deliver(message: Message): void {
    if (this.#cut.has(link(message.from, message.to))) return;
    if (this.#drops.some((isDropped) => isDropped(message))) return;
    const hold = this.#holds.find(({ filter }) => filter(message));
    if (hold !== undefined) {
      hold.held.push(message);
      return;
    }
    this.stepInto(message);
  }

  /** Delivers a message, ignoring all faults. */
  stepInto(message: Message): void {
    // A member of the configuration may not be running yet.
    const member = this.members.get(message.to);
    if (member?.isUp !== true) return;
    const snapshot =
      message.kind === 'installSnapshot' ? this.#snapshots.get(message.meta) : undefined;
    if (message.kind === 'installSnapshot' && snapshot !== undefined) {
      member.receive(message, snapshot);
    } else member.node.step(message);
    this.checker.check(member);
  }

  /** One tick of one member, then to a fixed point. */
  tick(id: MemberId, count = 1): void {
    for (let i = 0; i < count; i++) {
      if (this.member(id).isUp) this.member(id).node.tick();
      this.run();
    }
  }

  /** Ticks of all members together. */
  tickAll(count = 1): void {
    for (let i = 0; i < count; i++) {
      for (const member of this.members.values()) if (member.isUp) member.node.tick();
      this.run();
    }
  }

  /** Ticks until `isReached`; throws after `ticksMax`. */
  tickUntil(isReached: () => boolean, ticksMax = 2_000): number {
    for (let ticks = 0; ticks < ticksMax; ticks++) {
      if (isReached()) return ticks;
      this.tickAll();
    }
    throw new Error(`Not within ${ticksMax} ticks: ${sourceOf(isReached)}`);
  }

  /** Campaigns without waiting for a timeout. */
  campaign(id: MemberId): void {
    this.member(id).node.campaign();
    this.run();
  }

  /** Proposes a text. */
  propose(id: MemberId, text: string): ProposeResult {
    const result = this.member(id).node.propose([{ kind: 'normal', data: Buffer.from(text) }]);
    this.run();
    return result;
  }

  /** Proposes a change of the membership. */
  change(id: MemberId, change: ConfChange): ProposeConfChangeResult {
    const result = this.member(id).node.proposeConfChange(change);
    this.run();
    return result;
  }

  /** Starts a read, then runs to a fixed point unless `run` is false. */
  read(id: MemberId, options: { readonly run: boolean } = { run: true }): ReadIndexResult {
    const member = this.member(id);
    const result = member.node.readIndex();
    if (result.kind === 'asked') this.checker.onAsked(member, result.key);
    if (options.run) this.run();
    return result;
  }

  /** Nothing passes from one member to another, this way only. */
  cut(from: MemberId, to: MemberId): void {
    this.#cut.add(link(from, to));
  }

  /** Nothing passes to or from a member. */
  isolate(id: MemberId): void {
    for (const other of this.members.keys()) {
      if (other === id) continue;
      this.cut(id, other);
      this.cut(other, id);
    }
  }

  /** Drops matching messages until `heal`. */
  drop(filter: MessageFilter): void {
    this.#drops.push(filter);
  }

  /** Holds matching messages until `heal`, collecting them in the returned array. */
  hold(filter: MessageFilter): Message[] {
    const held: Message[] = [];
    this.#holds.push({ filter, held });
    return held;
  }

  /** Ends cuts, drops and holds. What is held stays where it is. */
  heal(): void {
    this.#cut.clear();
    this.#drops = [];
    this.#holds = [];
  }

  /** Stalls a member's writes until `freeDisk`. */
  stickDisk(id: MemberId): void {
    this.#stuckDisks.add(id);
  }

  freeDisk(id: MemberId): void {
    this.#stuckDisks.delete(id);
  }

  /** Stalls a member's apply pipeline until `freeApply`. */
  stickApply(id: MemberId): void {
    this.#stuckApplies.add(id);
  }

  freeApply(id: MemberId): void {
    this.#stuckApplies.delete(id);
  }

  /** Crashes a member; see `CoreMember.crash`. */
  crash(id: MemberId, options: CrashOptions = {}): void {
    this.member(id).crash(options);
  }

  /** Starts a member from what is durable. */
  restart(id: MemberId): void {
    this.member(id).start();
    this.run();
  }

  /** Takes a snapshot and sends it: as a message whose content travels beside it. */
  onSnapshotDue(member: CoreMember, to: MemberId): void {
    const snapshot = member.snapshot();
    if (snapshot === undefined) {
      member.node.reportSnapshot(to, 'failed');
      return;
    }
    const { term } = member.node.status();
    const { meta } = snapshot;
    this.#snapshots.set(meta, snapshot);
    const message: Message = { kind: 'installSnapshot', from: member.id, to, term, meta };
    this.inFlight.push(message);
    this.sent.push(message);
  }

  onInstalled(member: CoreMember, snapshot: MemberSnapshot): void {
    this.checker.onInstalled(member, snapshot);
  }

  onApplied(member: CoreMember, entry: Entry): void {
    this.checker.onApplied(member, entry);
  }

  onRead(member: CoreMember, read: ReadState): void {
    this.checker.onRead(member, read);
    this.reads.get(member.id)?.push(read);
  }

  onSend(member: CoreMember, message: Message): void {
    this.checker.onSend(member, message);
    this.sent.push(message);
  }
}

function link(from: MemberId, to: MemberId): string {
  return `${from}>${to}`;
}
