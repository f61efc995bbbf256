/**
 * The cluster of a simulated run: real replicas on a simulated clock, network and disk, checked by
 * the observers in `fault-injection/check`. Members can be started and killed at any point; nothing
 * here waits for one.
 */
import type { Message, RaftNode, RaftStatus } from '../../../raft';
import { MemoryEngineSet, type KvEngine } from '../../../store/engine';
import { Replica, type ReplicaConfig } from '../../../store/replica';
import type { StateStore } from '../../../store/state';
import { createKvClient, type KvClient } from '../../../store/wire';
import { Complaints, digestOf, type Moment } from '../../fault-injection/check/complaints';
import { LeaseTimes } from '../../fault-injection/check/lease-times';
import { ConfigurationObserver } from '../../fault-injection/check/configuration-observer';
import { LogObserver } from '../../fault-injection/check/log-observer';
import { RaftObserver } from '../../fault-injection/check/raft-observer';
import { Timeline } from '../../fault-injection/check/timeline';
import { TrueHistory } from '../../fault-injection/check/true-history';
import { judgeEnding } from './endings';
import { FaultyProcess } from '../../../base/test-support/simulator/faulty-process';
import { observeLog } from './observed-disk';
import {
  addressOf,
  asksForNothing,
  hasty,
  limitsOf,
  MEMBERS_MAX,
  newMember,
  observeTransfers,
  peersOf,
  type ObservedMember,
} from './observed-member';
import { observeCommands } from './observe-commands';
import { observeRevisions } from './observe-revisions';
import { SimDisk } from '../../../base/test-support/simulator/sim-disk';
import { engineOptions, flushUnlessDamaged } from '../simulated-engine';
import { SimNetwork } from '../../../base/test-support/simulator/sim-network';
import { Simulator, type SimProcess } from '../../../base/test-support/simulator/simulator';
import type { FaultKind, Swarm } from '../faults/swarm';
import type { AppliedBatch, TapSink } from './taps';
import { sayMessage, sayStatus, Trace } from './trace';

const CLUSTER_ID = '00000000000000c1';
/** A member must exit within this time after a failed sync. */
const FAILED_SYNC_NOTICE_MS = 10_000;

/** All members, clients and observers of a run. */
export class ObservedCluster implements TapSink {
  readonly swarm: Swarm;
  readonly simulator: Simulator;
  readonly network: SimNetwork;
  readonly members: ObservedMember[];
  readonly complaints = new Complaints(() => this.#moment());
  readonly raft = new RaftObserver(this.complaints);
  readonly logs = new LogObserver(this.complaints);
  readonly configurations = new ConfigurationObserver(this.complaints);
  readonly truth = new TrueHistory(this.complaints);
  readonly leases: LeaseTimes;
  readonly timeline = new Timeline();
  readonly trace: Trace;
  digest = 0;
  /** The number of events run so far. */
  eventNumber = 0;
  /** Called when an armed crash triggers. */
  onCrashed: (member: ObservedMember, kind: FaultKind) => void = () => undefined;
  /** Called when the first member applies a configuration change. */
  onChangeApplied: (member: ObservedMember) => void = () => undefined;
  /** Called when a member exits as expected after a fault or its removal. */
  onEnded: (member: ObservedMember) => void = () => undefined;
  /** What a new process runs. */
  boot = (member: ObservedMember, process: FaultyProcess): void => void this.open(member, process);

  constructor(seed: string, swarm: Swarm) {
    this.swarm = swarm;
    this.leases = new LeaseTimes(this.complaints, swarm.driftMax);
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
    this.members = Array.from({ length: swarm.size }, (_, i) => this.#member(`r${i + 1}`, i + 17));
    this.trace = new Trace(this.members.map(({ name }) => name));
    this.network.mayDouble = asksForNothing;
  }

  #moment(): Moment {
    return { event: this.eventNumber, atMs: this.simulator.nowMs };
  }

  #member(name: string, number: number): ObservedMember {
    const disk = new SimDisk(this.simulator, name);
    const member = newMember(name, number, { disk, engines: this.#engines(name, 0) });
    disk.conditions.isForgettingNames = this.swarm.isForgettingNames;
    disk.onStaleRead = () => (member.injuries.isDamaged = true);
    disk.onSyncFailed = (process, path) => this.#mustEnd(member, process, path);
    disk.beforeChange = () => {
      if (member.crashInWrites > 0 && --member.crashInWrites === 0 && this.isUp(member)) {
        this.onCrashed(member, 'crashAtWrite');
      }
    };
    return member;
  }

  #engines(name: string, life: number): MemoryEngineSet {
    const { simulator } = this;
    const options = engineOptions(name, {
      member: () => this.members.find((each) => each.name === name),
      nowMs: () => simulator.nowMs,
      random: simulator.random.fork(`engine ${name} ${life}`),
      onPowerCut: (member) => this.onCrashed(member, 'powerCutAllAtWrite'),
    });
    return new MemoryEngineSet(options);
  }

  /** Creates a member that has yet to join, without starting it. */
  addMember(): ObservedMember {
    const number = this.members.length + 1;
    const member = this.#member(`r${number}`, number + 16);
    this.members.push(member);
    return member;
  }

  /**
   * The endpoints for clients. With membership churn they include every possible address, as a name
   * service would; otherwise a client that was partitioned while all the members it knew were
   * replaced could not reconnect.
   */
  endpoints(): string[] {
    const count = this.swarm.churnEveryMs > 0 ? MEMBERS_MAX : this.swarm.size;
    return Array.from({ length: count }, (_, i) => addressOf(`r${i + 1}`));
  }

  /** The voters of the newest configuration that any member has applied. */
  voters(): ObservedMember[] {
    const { current } = this.configurations;
    const { swarm, members } = this;
    if (current === undefined) return members.slice(0, swarm.size);
    const ids = [...current.voters, ...current.votersOutgoing];
    return members.filter(({ memberId }) => ids.includes(memberId));
  }

  isUp(member: ObservedMember): boolean {
    return member.process?.isAlive === true;
  }

  /** Starts a new process for a member, through `Replica.open`. */
  start(member: ObservedMember): void {
    member.lives += 1;
    const process = new FaultyProcess(this.simulator, member.name);
    member.process = process;
    this.note(`${member.name} starts, incarnation ${member.lives}`);
    // After a kill, the OS still has all unsynced writes; opening makes them durable.
    if (member.hasDied) member.engines = member.engines.killed();
    member.hasDied = false;
    this.boot(member, process);
  }

  open(
    member: ObservedMember,
    process: FaultyProcess,
    own?: Partial<ReplicaConfig>,
  ): Promise<void> {
    const { simulator, network, swarm } = this;
    const fail = (error: unknown): void => {
      if (process.isAlive) this.#failed(member, error);
    };
    return Replica.open({
      hasDirectClients: () => false,
      config: {
        clusterId: CLUSTER_ID,
        memberId: member.memberId,
        name: member.name,
        address: member.address,
        peers: peersOf(this.members.slice(0, this.#isJoiner(member) ? undefined : swarm.size)),
        isJoining: this.#isJoiner(member),
        raft: member.name === swarm.hasty ? hasty(swarm.raft) : swarm.raft,
        ...limitsOf(swarm, simulator.random.fork(`${member.name} limits ${member.lives}`)),
        ...own,
      },
      clock: process.clock,
      random: simulator.random.fork(`${member.name} life ${member.lives}`),
      disk: observeLog(
        member.disk.of(process),
        // A wiped member's earlier log still counts toward the quorums that it was part of.
        (batch) => member.injuries.isWiped || this.logs.synced(member.memberId, batch),
        (index, term) => this.logs.cut(member.memberId, { index, term }, member.injuries.isDamaged),
      ),
      network: network.of(process),
      engines: member.engines,
      logger: observeTransfers(member, (damage) => {
        member.sinkDelayMs = swarm.catchUp?.rebuildMs ?? 0;
        if (member.injuries.isStateDamaged) return;
        this.complaints.add('only a damaged state is rebuilt', { member: member.name, damage });
      }),
      faults: (step) => this.#step(member, process, step),
    }).then((replica) => {
      if (!process.isAlive) return;
      member.replica = replica;
      replica.run().catch(fail);
    }, fail);
  }

  #isJoiner(member: ObservedMember): boolean {
    return this.members.indexOf(member) >= this.swarm.size;
  }

  #failed(member: ObservedMember, error: unknown): void {
    const ending = judgeEnding(error, member, member.replica === undefined);
    this.note(`${member.name} exited unexpectedly: ${ending}, ${String(error)}`);
    if (ending === 'bug') {
      this.complaints.add('no member exits unexpectedly', {
        member: member.name,
        life: member.lives,
        error: String(error),
        stack: error instanceof Error ? error.stack?.split('\n').slice(1, 6) : undefined,
      });
      return;
    }
    member.injuries.isFailed ||= ending !== 'restart';
    this.onEnded(member);
  }

  /** Checks that the process exits after a failed sync (R61). */
  #mustEnd(member: ObservedMember, process: SimProcess, path: string): void {
    this.note(`${member.name} sync failed`);
    // That file never replaces the hints, and their next write starts from nothing.
    if (path === 'member-hints.json.tmp') return;
    // Closing needs several disk operations, which may be slow.
    const noticeMs = FAILED_SYNC_NOTICE_MS + 10 * member.disk.conditions.latencyMaxMs;
    this.simulator.schedule(noticeMs, () => {
      if (!process.isAlive || member.process?.isPaused === true) return;
      this.complaints.add('a failed sync ends the process', { member: member.name });
    });
  }

  /**
   * Kills a member's process; with `isPowerCut`, unsynced data is lost. Call it from its own event:
   * a process killed during another event still runs to the end of that event.
   */
  crash(member: ObservedMember, isPowerCut: boolean): void {
    if (member.process === undefined) return;
    member.process.kill();
    this.note(`${member.name} ends${isPowerCut ? ', power cut' : ''}`);
    member.process = undefined;
    member.said = '';
    member.node = undefined;
    member.state = undefined;
    member.replica = undefined;
    member.crashInSteps = 0;
    member.crashInWrites = 0;
    member.isCrashingAfterVote = false;
    member.crashInEngineWrites = 0;
    // Without a power cut the system still has what was written.
    member.hasDied = true;
    if (isPowerCut) this.cutPower(member);
  }

  /** Cuts the power of a stopped member, losing unsynced data. */
  cutPower(member: ObservedMember): void {
    member.disk.powerCut();
    member.engines = member.engines.powerCut(member.disk.random);
    member.hasDied = false;
  }

  client(name: string, endpoints: readonly string[]): { kv: KvClient; process: FaultyProcess } {
    const process = new FaultyProcess(this.simulator, name);
    const kv = createKvClient({
      network: this.network.of(process),
      clock: process.clock,
      random: this.simulator.random.fork(name),
      endpoints,
      requestTimeoutMs: this.swarm.requestTimeoutMs,
      followsMembers: this.swarm.churnEveryMs > 0,
      waitsForInput: this.simulator.random.fork(`${name} frames`).unit() < 0.5,
      prefersLeader: this.simulator.random.fork(`${name} affinity`).unit() < 0.3,
    });
    return { kv, process };
  }

  /** Checks the status of every running member. */
  look(): void {
    for (const member of this.members) {
      if (member.node !== undefined && this.isUp(member)) this.#look(member, member.node);
    }
  }

  /** Erases a member's data and restarts it under its old id. */
  wipe(member: ObservedMember): void {
    this.note(`${member.name} is wiped`);
    this.crash(member, true);
    member.disk.restore(new Map());
    member.engines = this.#engines(member.name, member.lives);
    Object.assign(member.injuries, { isWiped: true, isFailed: true });
    this.start(member);
  }

  #look(member: ObservedMember, node: RaftNode): void {
    // The observers still hold its state from before the wipe.
    if (member.injuries.isWiped) return;
    const status = node.status();
    this.raft.status(status);
    if (status.role === 'leader') this.#lookAtLeader(member, status);
    // A power cut may lose the record of a flush, but not the data that it made durable.
    const durable = Math.max(member.state?.durableAppliedIndex() ?? 0, member.openedIndex);
    member.durableIndex = durable;
    if (member.state !== undefined && status.firstIndex > durable + 1) {
      this.complaints.add('only what the state holds durably is released', {
        member: member.name,
        firstIndex: status.firstIndex,
        durable,
      });
    }
    const said = sayStatus(status);
    if (said === member.said) return;
    member.said = said;
    this.trace.add(this.#moment(), member.name, said);
    if (status.role === 'leader') this.logs.leads(member.memberId, status.term);
  }

  #lookAtLeader({ memberId }: ObservedMember, { term, commitIndex }: RaftStatus): void {
    const changes = this.logs.unappliedChanges(memberId);
    if (changes > 1) {
      this.complaints.add('one unapplied configuration change at most', { memberId, changes });
    }
    const { sum, max } = this.logs.uncommittedBytes(memberId, term, commitIndex);
    if (sum > this.swarm.raft.maxUncommittedBytes + max) {
      this.complaints.add('memory is bounded', { memberId, uncommittedBytes: sum });
    }
  }

  /**
   * A crash point. The turn in which a batch became durable runs to completion, so that the
   * observers see everything that the engine holds; none of its output leaves the member.
   */
  #step(member: ObservedMember, process: FaultyProcess, step: string): Promise<void> | void {
    const isDue = process.isAlive && member.crashInSteps > 0 && --member.crashInSteps === 0;
    if (isDue) this.onCrashed(member, 'crashAtStep');
    if (process.isAlive || step === 'applyAfterBatch') return undefined;
    return new Promise(() => undefined);
  }

  #of(engine: KvEngine): ObservedMember | undefined {
    return this.members.find((member) => member.engines.has(engine));
  }

  opened(engine: KvEngine, state: StateStore): void {
    const member = this.#of(engine);
    if (member === undefined) return;
    member.state = state;
    member.openedIndex = state.applied().index;
    this.raft.started(member.memberId, state.applied().index);
  }

  applied(engine: KvEngine, state: StateStore, batch: AppliedBatch): void {
    const { entries, outcome, confState } = batch;
    const member = this.#of(engine);
    if (member === undefined) return;
    const { memberId } = member;
    this.raft.applied(memberId, entries, state.stateHash());
    const { count } = this.configurations;
    this.configurations.applied(memberId, outcome.appliedIndex, confState);
    if (this.configurations.count > count) this.onChangeApplied(member);
    for (const { index, term } of entries) {
      this.logs.applied(memberId, index, term, (at, holds) =>
        this.configurations.mayCommit(at, holds),
      );
    }
    observeRevisions(this, { memberId, state, outcome });
    observeCommands(this, batch);
    this.note(`${member.name} ${outcome.appliedIndex} ${outcome.revision}`);
    if (member.node !== undefined) this.#look(member, member.node);
    if (this.swarm.flushEveryEntries > 0 && outcome.appliedIndex % this.swarm.flushEveryEntries < 1)
      flushUnlessDamaged(state);
  }

  sent(messages: readonly Message[]): void {
    for (const message of messages) {
      const sender = this.members.find(({ memberId }) => memberId === message.from);
      if (sender === undefined || !this.isUp(sender) || sender.injuries.isWiped) continue;
      this.raft.sent(message);
      this.logs.sent(message);
      this.trace.add(this.#moment(), sender.name, () => sayMessage(message));
      if (!sender.isCrashingAfterVote || message.kind !== 'requestVoteResponse') continue;
      if (!message.isGranted) continue;
      sender.isCrashingAfterVote = false;
      // Crash in a later event, so that the vote is sent and reaches the candidate.
      this.simulator.schedule(0, () => this.onCrashed(sender, 'crashAfterVote'));
    }
  }

  running(node: RaftNode): void {
    const member = this.members.find(({ memberId }) => memberId === node.status().id);
    if (member !== undefined && this.isUp(member)) member.node = node;
  }

  /** Adds a timestamped line to the trace and to the digest of the run. */
  note(text: string): void {
    const who = text.slice(0, Math.max(0, text.indexOf(' ')));
    this.trace.add(this.#moment(), who, text);
    this.digest = digestOf(`${this.simulator.nowMs} ${text}`, this.digest);
  }
}
