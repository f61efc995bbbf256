/**
 * Goal: no order of events breaks the safety of Raft, and a healed cluster makes progress.
 *
 * Method: from one seed, draw a cluster of 3 or 5 with small limits and its fault rates; then, one
 * at a time, random events: a tick, a message delivered (in any order, dropped, or duplicated), a
 * write stored, an entry applied, a proposal, a read, a transfer, a change of the membership, the
 * log released up to what is applied, a crash that loses what is not durable, a restart, a cut
 * link, all healed. A member that needs released entries gets a snapshot, which can be lost,
 * delayed or duplicated like a message. The checker runs after each event. At the end everything is
 * healed and the cluster has to elect, commit and apply on all its members.
 */
import type { Random } from '../../base/ports/random';
import { membersOf, type MemberId, type Message, type RaftSettings } from '../core';
import { Churn } from './churn';
import { testRandom, type CoreMember } from './core-member';
import { CoreNetwork } from './core-network';
import type { CheckCounts } from './core-checker';
import { memberId, memberIds } from './scenarios';

/** Counts of what a successful run exercised. */
export interface ScheduleReport extends CheckCounts {
  readonly crashes: number;
  readonly proposals: number;
  readonly transfers: number;
  readonly changesProposed: number;
  readonly changesApplied: number;
}

/** The fault rates drawn for a seed. */
interface Rates {
  readonly drop: number;
  readonly duplicate: number;
  readonly reorder: number;
  readonly crash: number;
  readonly cut: number;
  readonly slowDisk: number;
  readonly transfer: number;
  readonly churn: number;
  readonly release: number;
  /** The drop rate of appends to one member, so that it needs snapshots. */
  readonly lag: number;
}

/** Runs one seed; throws if an invariant breaks or the healed cluster makes no progress. */
export function runSchedule(seed: string, events: number): ScheduleReport {
  return new Schedule(seed).run(events);
}

class Schedule {
  readonly #random: Random;
  readonly #rates: Rates;
  readonly #churn: Churn;
  readonly #laggardId: MemberId;
  readonly #network: CoreNetwork;
  #crashes = 0;
  #proposals = 0;
  #transfers = 0;

  constructor(seed: string) {
    const random = testRandom(seed);
    this.#random = random.fork('schedule');
    const draw = random.fork('options');
    this.#rates = {
      drop: draw.unit() * 0.3,
      duplicate: draw.unit() * 0.3,
      reorder: draw.unit(),
      crash: draw.pick([0, 0.001, 0.01]),
      cut: draw.pick([0, 0.002, 0.01]),
      slowDisk: draw.pick([0, 0.5, 0.95, 0.98]),
      transfer: draw.pick([0, 0.01, 0.1]),
      release: draw.pick([0, 0.1, 0.5]),
      lag: draw.pick([0, 0.9, 0.98]),
      churn: draw.pick([0, 0.01, 0.05, 0.1]),
    };
    const ids = memberIds(draw.pick([1, 3, 3, 3, 5, 5]));
    this.#laggardId = draw.pick(ids);
    const isRemovedMember = (id: MemberId): boolean =>
      this.#network.checker.configurations.isRemoved(id);
    this.#network = new CoreNetwork({ ids, settings: drawSettings(draw), seed, isRemovedMember });
    this.#churn = new Churn(this.#network, random.fork('churn'));
  }

  /** All members ever created; removed ones keep running. */
  get #ids(): readonly MemberId[] {
    return [...this.#network.members.keys()];
  }

  run(events: number): ScheduleReport {
    const network = this.#network;
    for (let i = 0; i < events; i++) {
      this.#event();
      if (i % 200 === 199) network.checker.checkLogs([...network.members.values()]);
    }
    this.#healAndGoOn();
    return {
      ...network.checker.counts,
      crashes: this.#crashes,
      proposals: this.#proposals,
      transfers: this.#transfers,
      changesProposed: this.#churn.proposed,
      changesApplied: network.checker.configurations.changes,
    };
  }

  #event(): void {
    const network = this.#network;
    const member = network.member(this.#random.pick(this.#ids));
    if (!member.isUp) {
      if (this.#random.unit() < 0.1) member.start();
      return;
    }
    const chance = this.#random.unit();
    // A crash between the two halves of an install would else be rare (R44).
    const isInstalling = member.node.pendingSnapshot !== undefined;
    const crash = this.#rates.crash * (isInstalling ? 10 : 1);
    if (chance < crash) this.#crash(member.id);
    else if (chance < crash + this.#rates.cut) this.#cutOrHeal();
    else if (this.#random.unit() < this.#rates.transfer) this.#transfer(member);
    else if (this.#random.unit() < this.#rates.churn) this.#changeMembership(member);
    else this.#work(member.id);
    network.checker.check(member);
  }

  #work(id: MemberId): void {
    const network = this.#network;
    const member = network.member(id);
    const kind = this.#random.below(24);
    if (this.#random.unit() < this.#rates.release) member.release(this.#random.below(4));
    if (kind < 4) member.node.tick();
    else if (kind < 5) this.#propose(id);
    else if (kind < 6) network.read(id, { run: false });
    else if (kind < 11) member.take();
    else if (kind < 14) this.#store(member);
    else if (kind < 16) member.applyOne();
    else this.#deliver();
  }

  /** Any member and any target, including combinations that are rejected. */
  #transfer(member: CoreMember): void {
    const targetId = this.#random.pick([undefined, ...this.#ids]);
    if (member.node.transferLeadership(targetId).kind === 'begun') this.#transfers += 1;
  }

  /** Mostly at the leader, since the others only forward it. */
  #changeMembership(member: CoreMember): void {
    const { leaderId } = this.#network;
    const isOfLeader = leaderId !== undefined && this.#random.unit() < 0.7;
    this.#churn.propose(isOfLeader ? this.#network.member(leaderId) : member);
  }

  #store(member: CoreMember): void {
    const isSlow = member.id === memberId(1);
    if (isSlow && this.#random.unit() < this.#rates.slowDisk) return;
    member.storeOne();
    if (this.#random.unit() < 0.1) member.repeatAck(this.#random);
  }

  #propose(id: MemberId): void {
    this.#proposals += 1;
    const count = 1 + this.#random.below(3);
    this.#network.member(id).node.propose(
      Array.from({ length: count }, (_, place) => ({
        kind: 'normal',
        data: Buffer.from(`${this.#proposals}.${place}`.padEnd(this.#random.below(40), '.')),
      })),
    );
  }

  #deliver(): void {
    const { inFlight } = this.#network;
    if (inFlight.length === 0) return;
    const isReordered = this.#random.unit() < this.#rates.reorder;
    const place = isReordered ? this.#random.below(inFlight.length) : 0;
    const [message] = inFlight.splice(place, 1) as [Message];
    const isLagging = message.kind === 'appendEntries' && message.to === this.#laggardId;
    if (this.#random.unit() < (isLagging ? this.#rates.lag : this.#rates.drop)) {
      const sender = this.#network.member(message.from);
      if (!sender.isUp) return;
      // The report of a failed snapshot may be lost as well (R45).
      if (message.kind === 'installSnapshot' && this.#random.unit() < 0.5) {
        sender.node.reportSnapshot(message.to, 'failed');
      }
      if (this.#random.unit() < 0.2) sender.node.reportUnreachable(message.to);
      if (this.#random.unit() < 0.05) sender.node.reportDisconnected(message.to);
      return;
    }
    if (this.#random.unit() < this.#rates.duplicate) inFlight.push(message);
    this.#network.deliver(message);
  }

  #crash(id: MemberId): void {
    this.#crashes += 1;
    const member = this.#network.member(id);
    member.crash({
      writesKept: this.#random.below(member.pendingWrites + 1),
      appliedLost: this.#random.below(4),
      isSwitched: this.#random.unit() < 0.5,
    });
  }

  #cutOrHeal(): void {
    const kind = this.#random.below(4);
    if (kind < 2) this.#network.heal();
    else if (kind < 3) this.#network.isolate(this.#random.pick(this.#ids));
    else this.#network.cut(this.#random.pick(this.#ids), this.#random.pick(this.#ids));
  }

  /** Checks liveness: a cluster that does nothing would satisfy safety. */
  #healAndGoOn(): void {
    const network = this.#network;
    network.heal();
    for (const id of this.#ids) if (!network.member(id).isUp) network.member(id).start();
    network.run();
    network.tickUntil(() => network.leaderId !== undefined);
    for (let attempts = 0; attempts < 20 && !this.#isSettled(); attempts++) {
      if (network.leaderId !== undefined) network.propose(network.leaderId, 'last');
      this.#stopRemoved();
      network.tickAll(20);
    }
    network.tickUntil(() => this.#isSettled());
    network.checker.checkLogs([...network.members.values()]);
  }

  /** Whether all members have applied the last proposal, with no automatic leave pending. */
  #isSettled(): boolean {
    const { newest } = this.#network.checker.configurations;
    if (newest.autoLeave) return false;
    return membersOf(newest).every((id) => this.#network.data(id).includes('last'));
  }

  /** Stops the members that the leader knows to be removed: nothing may depend on them. */
  #stopRemoved(): void {
    const network = this.#network;
    const { leaderId } = network;
    const { newest } = network.checker.configurations;
    if (leaderId === undefined) return;
    const { confState } = network.status(leaderId);
    if (JSON.stringify(confState) !== JSON.stringify(newest)) return;
    for (const id of this.#ids) {
      const isRemoved = network.checker.configurations.isRemoved(id);
      if (isRemoved && network.member(id).isUp) network.crash(id);
    }
  }
}

/** Small limits, so that windows fill and messages split in every run. */
function drawSettings(draw: Random): Partial<RaftSettings> {
  const heartbeatTicks = 1 + draw.below(3);
  return {
    heartbeatTicks,
    electionTimeoutTicks: heartbeatTicks + 2 + draw.below(10),
    isPreVoteOn: draw.unit() < 0.7,
    isCheckQuorumOn: draw.unit() < 0.7,
    isForwardingOn: draw.unit() < 0.8,
    isFirstCampaignAtOnce: draw.unit() < 0.5,
    maxMessageBytes: draw.pick([1, 20, 100, 1_000]),
    maxInflightMessages: 1 + draw.below(4),
    maxInflightBytes: draw.pick([1, 50, 1_000]),
    maxUncommittedBytes: draw.pick([1, 100, 10_000]),
    maxCommittedBytesPerReady: draw.pick([1, 50, 1_000]),
    isStrictReconfigOn: draw.unit() < 0.5,
    learnerReadyPercent: draw.pick([1, 90]),
    maxLearners: 1 + draw.below(2),
    snapshotRetryTicks: draw.pick([5, 50]),
    quietHeartbeatTicks: draw.pick([1, 2 * heartbeatTicks]),
  };
}
