/**
 * The operator of a simulated cluster. It adds, promotes and removes members (including the
 * leader), one change at a time, while faults are injected. A rejected or lost request is retried a
 * few times and then abandoned; the next change starts from the resulting state. A member that
 * could not be added is shut down, and a remaining learner is later promoted or removed.
 */
import type { Random } from '../../../base/ports/random';
import { isRaftError, type MemberId } from '../../../raft';
import { encodeCommand } from '../../../store/command';
import { isStoreError } from '../../../store/errors';
import type { MemberInfo } from '../../../store/membership';
import type { KvClient } from '../../../store/wire';
import { drawDelay } from './fault';
import type { FaultyProcess } from '../../../base/test-support/simulator/faulty-process';
import type { ObservedCluster } from '../observers/observed-cluster';
import { MEMBERS_MAX, type ObservedMember } from '../observers/observed-member';
import { flushUnlessDamaged } from '../simulated-engine';

const ATTEMPTS_MAX = 20;
const RETRY_MS = 500;
const LISTENED_TIMES = 20;
const VOTERS_MIN = 1;
const VOTERS_MAX = 5;

/** The operator's actions, counted for the report. */
type Done =
  'added' | 'promoted' | 'removed' | 'replaced' | 'transferred' | 'wiped' | 'memberChangeLeft';

/** Makes random membership changes throughout a run. */
export class MemberChurn {
  readonly counts = new Map<Done, number>();
  readonly #cluster: ObservedCluster;
  readonly #random: Random;
  readonly #kv: KvClient;
  readonly #process: FaultyProcess;
  #isStopped = false;
  /** Whether no change is in progress. */
  isIdle = true;

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
    this.#random = cluster.simulator.random.fork('operator');
    const { kv, process } = cluster.client('operator', cluster.endpoints());
    this.#kv = kv;
    this.#process = process;
  }

  /** Makes changes until stopped. */
  async run(): Promise<void> {
    const { churnEveryMs } = this.#cluster.swarm;
    while (!this.#isStopped) {
      await this.#sleep(drawDelay(this.#random, churnEveryMs));
      this.isIdle = false;
      await this.#change();
      this.isIdle = true;
    }
  }

  /** Starts no further change. */
  stop(): void {
    this.#isStopped = true;
  }

  async #change(): Promise<void> {
    if (this.#isStopped) return;
    const voters = this.#cluster.voters();
    const canGrow = this.#cluster.members.length < MEMBERS_MAX;
    const chance = this.#random.unit();
    const { configurations, members } = this.#cluster;
    const { learners = [], votersOutgoing = [] } = configurations.current ?? {};
    const isJoint = votersOutgoing.length > 0;
    const learner = members.find(({ memberId }) => learners.includes(memberId));
    if (learner !== undefined && chance < 0.7) {
      await this.#settle(learner);
    } else if (chance < 0.15) {
      await this.#transfer();
    } else if (chance < 0.25 && voters.length >= 3 && !isJoint) {
      // Not while joint: one of three voters may be essential to the majority of one half.
      await this.#wipe(this.#random.pick(voters));
    } else if (chance < 0.4 && canGrow && voters.length >= 2 && voters.length < VOTERS_MAX) {
      await this.#replace(this.#random.pick(voters));
    } else if (chance < 0.65 && canGrow && voters.length <= VOTERS_MAX) {
      await this.#grow();
    } else if (voters.length > VOTERS_MIN && (voters.length > 2 || canGrow)) {
      await this.#shrink(this.#random.pick(voters));
    }
  }

  async #transfer(): Promise<void> {
    if (await this.#ask(() => this.#kv.transferLeadership(), 1)) this.#count('transferred');
  }

  async #grow(): Promise<void> {
    const member = this.#cluster.addMember();
    const { memberId, name, address } = member;
    this.#cluster.note(`operator adds ${name}`);
    this.#cluster.start(member);
    const isAdded = await this.#ask(() => this.#kv.memberAdd({ memberId, name, address }));
    if (!isAdded) {
      this.#switchOff(member);
      return;
    }
    this.#count('added');
    if (this.#random.unit() < 0.1) return;
    if (await this.#ask(() => this.#kv.memberPromote(memberId))) this.#count('promoted');
  }

  /** Promotes or removes a learner left over from an earlier change. */
  async #settle(learner: ObservedMember): Promise<void> {
    const { memberId, injuries } = learner;
    if (injuries.isFailed || this.#random.unit() < 0.5) return this.#shrink(learner);
    if (await this.#ask(() => this.#kv.memberPromote(memberId))) this.#count('promoted');
  }

  /** Shuts down a joiner. It may still be added, if the last request had an unknown outcome. */
  #switchOff(member: ObservedMember): void {
    member.injuries.isFailed = true;
    this.#cluster.crash(member, false);
  }

  /**
   * Replaces a member through a joint configuration. The operator API changes one member at a time,
   * so this proposes the change to Raft directly (R52).
   */
  async #replace(old: ObservedMember): Promise<void> {
    const added = this.#cluster.addMember();
    const { memberId, name, address } = added;
    this.#cluster.note(`operator replaces ${old.name} by ${name}`);
    this.#cluster.start(added);
    const isAdded = await this.#ask(() => this.#kv.memberAdd({ memberId, name, address }));
    if (!isAdded) {
      this.#switchOff(added);
      return;
    }
    this.#count('added');
    old.injuries.isToLeave = true;
    const changes = [
      { kind: 'addVoter', memberId: memberId as MemberId },
      { kind: 'remove', memberId: old.memberId as MemberId },
    ] as const;
    const requestId = { memberId, incarnation: 0, counter: 0 };
    const context = encodeCommand({ kind: 'memberChange', members: [], requestId });
    for (let i = 0; i < ATTEMPTS_MAX && !this.#isStopped; i++) {
      const { members } = this.#cluster;
      const leader = members.find(({ node }) => node?.leadership().isLeader === true);
      const isDone = await leader?.node
        ?.proposeConfChange({ transition: 'implicit', changes, context })
        .then(
          () => true,
          (error: unknown) => {
            if (!isRaftError(error)) throw error;
            return false;
          },
        );
      if (isDone === true) {
        this.#count('replaced');
        return;
      }
      await this.#sleep(RETRY_MS);
    }
    this.#count('memberChangeLeft');
  }

  async #shrink(member: ObservedMember): Promise<void> {
    this.#cluster.note(`operator removes ${member.name}`);
    member.injuries.isToLeave = true;
    if (await this.#ask(() => this.#kv.memberRemove(member.memberId))) this.#count('removed');
  }

  /**
   * Wipes a member and restarts it under its old id. All peers have recorded its log id, so they
   * must reject it (R66). It is then removed as lost. The founder of a one-member cluster is
   * skipped, and so is a member that some peer does not know yet: alone or with that peer, it would
   * form a new cluster, and only the caller that starts it can prevent that
   * (`isLogCreationAllowed`).
   */
  async #wipe(member: ObservedMember): Promise<void> {
    const { memberId, injuries } = member;
    const { swarm, members } = this.#cluster;
    if (swarm.size === 1 && member === members[0]) return;
    const list: { members?: readonly MemberInfo[] } = {};
    const isListed = await this.#ask(async () => {
      list.members = (await this.#kv.memberList()).members;
    });
    const info = list.members?.find((each) => each.memberId === memberId);
    if (!isListed || info?.logId === undefined) return;
    if (!(await this.#isKnownToAll(member)) || injuries.isFailed || this.#isStopped) return;
    if (!this.#canSpare(member)) return;
    this.#cluster.wipe(member);
    this.#count('wiped');
    for (let i = 0; i < LISTENED_TIMES; i++) {
      await this.#sleep(RETRY_MS);
      if (this.#isHeard(member)) {
        this.#cluster.complaints.add('a member that lost its log is rejected', {
          member: member.name,
        });
      }
    }
    injuries.isToLeave = true;
    const isRemoved = await this.#ask(() => this.#kv.memberRemove(memberId), Infinity);
    this.#cluster.crash(member, false);
    // If it was not removed, a second loss could cost the quorum.
    if (isRemoved) this.#count('removed');
    else this.stop();
  }

  /** Whether a quorum outlasts the member's loss, even if abandoned removals still commit. */
  #canSpare(member: ObservedMember): boolean {
    const others = this.#cluster.voters().filter((each) => each !== member);
    return others.filter(({ injuries }) => !injuries.isToLeave).length >= 2;
  }

  /** Whether every peer, running or not, holds the record of the member's log id durably. */
  async #isKnownToAll(member: ObservedMember): Promise<boolean> {
    const peers = this.#cluster.members.filter((each) => each !== member);
    const isUnaware = ({ injuries, durableIndex }: ObservedMember): boolean =>
      !injuries.isFailed && durableIndex < member.logIdIndex;
    // Without a flush, an idle cluster would hardly ever get there.
    for (const { state, process } of peers.filter(isUnaware)) {
      if (state !== undefined && process?.isPaused === false) flushUnlessDamaged(state);
    }
    if (peers.some(isUnaware)) await this.#sleep(RETRY_MS);
    return !peers.some(isUnaware);
  }

  /**
   * Whether a member that counts `wiped` as a voter has accepted its hello. A member that has not
   * joined yet knows no voters, so it is ignored.
   */
  #isHeard(wiped: ObservedMember): boolean {
    const { members, network } = this.#cluster;
    const dialler = wiped.process;
    if (dialler === undefined) return false;
    return members.some(({ node, process }) => {
      if (node === undefined || process === undefined || process === dialler) return false;
      const voters: readonly string[] = node.status().confState.voters;
      return voters.includes(wiped.memberId) && network.hasAnswered(process, dialler);
    });
  }

  /** Retries `call` until it succeeds; false if it gives up. */
  async #ask(call: () => Promise<unknown>, attempts = ATTEMPTS_MAX): Promise<boolean> {
    for (let i = 0; i < attempts && !this.#isStopped; i++) {
      try {
        await call();
        return true;
      } catch (error) {
        if (!isStoreError(error)) throw error;
        await this.#sleep(RETRY_MS);
      }
    }
    this.#count('memberChangeLeft');
    return false;
  }

  #count(what: Done): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#process.clock.after(ms, resolve));
  }
}
