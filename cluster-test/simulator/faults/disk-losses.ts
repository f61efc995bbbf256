/**
 * Loses disks in a cluster that has no operator. Every member without an identity runs the
 * product's `firstStart`, also at the first start, and may crash at each of its steps.
 *
 * The observers see each disk as a member. A seat is the name and address that they take in turn.
 */
import { hasCode } from '../../../base/error';
import { nullLogger } from '../../../base/ports/logger';
import type { Network } from '../../../base/ports/network';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { FaultyProcess } from '../../../base/test-support/simulator/faulty-process';
import { SimDisk } from '../../../base/test-support/simulator/sim-disk';
import { enterService } from '../../../store/replica/membership/promotion';
import type { MemberAddress } from '../../../store/membership';
import { firstStart, type FirstIdentity, type FirstStartPorts } from '../../../store/replica';
import type { ReplicaConfig } from '../../../store/replica';
import { judgeEnding } from '../observers/endings';
import type { ObservedCluster } from '../observers/observed-cluster';
import { MEMBERS_MAX, peersOf, type ObservedMember } from '../observers/observed-member';
import { drawDelay } from './fault';
import { drawSwarm, type Swarm } from './swarm';

const CLUSTER_ID = '00000000000000c1';
const CRASH_RATE = 0.15;
const EPISODE_MS = 8_000;

interface Seat extends MemberAddress {
  holder: ObservedMember;
}

/** Whether the seed is one such as `heal.17`. */
export function isHealSeed(seed: string): boolean {
  return seed.startsWith('heal.');
}

/** A busy seed's faults, with enough quiet between them to heal. Undefined for other seeds. */
export function drawHealSwarm(seed: string): Swarm | undefined {
  if (!isHealSeed(seed)) return undefined;
  const swarm = drawSwarm(`none.${seed}`);
  const random = new SeededRandom(`${seed}/swarm`);
  return {
    ...swarm,
    size: random.pick([3, 3, 3, 5]),
    damageable: [],
    churnEveryMs: random.pick([500, 3_000]),
    safetyMs: 60_000,
    faultEveryMs: random.pick([1_000, 3_000, 10_000]),
    weights: { ...swarm.weights, blackout: 0 },
    clients: 2,
    watchers: 1,
    thinkMs: 300,
  };
}

/** Takes the place of `MemberChurn`. */
export class DiskLosses {
  readonly counts = new Map<string, number>();
  readonly #cluster: ObservedCluster;
  readonly #random: Random;
  readonly #seats: readonly Seat[];
  readonly #founders: readonly MemberAddress[];
  /** Stands for each disk's `member.json`. */
  readonly #identities = new Map<ObservedMember, Partial<ReplicaConfig>>();
  #isStopped = false;

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
    this.#random = cluster.simulator.random.fork('disk losses');
    this.#founders = peersOf(cluster.members);
    this.#seats = this.#founders.map((each, i) => ({
      ...each,
      holder: cluster.members[i] as ObservedMember,
    }));
    // The run reports a rejection.
    cluster.boot = (member, process) => void this.#boot(member, process);
  }

  get isIdle(): boolean {
    return this.#isWhole();
  }

  async run(): Promise<void> {
    const { swarm, members, raft, simulator } = this.#cluster;
    let last: Seat | undefined;
    for (;;) {
      await this.#sleep(drawDelay(this.#random, swarm.churnEveryMs));
      if (this.#isStopped || members.length >= MEMBERS_MAX) return;
      const chance = this.#random.unit();
      if (raft.lastApplied === 0 || !this.#isWhole()) {
        // Any other loss could now cost the quorum.
        if (last !== undefined && chance < 0.05) this.#lose(last, 'lostWhileHealing');
        continue;
      }
      last = this.#random.pick(this.#seats);
      const isLate = simulator.nowMs + 2 * EPISODE_MS > swarm.safetyMs;
      if (chance < 0.3 || isLate) this.#lose(last, 'lostDisk');
      else if (chance < 0.55) await this.#supersede(last);
      else if (chance < 0.7) await this.#duplicate(last);
      else await this.#loseMajority(last);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Checks that every seat has a voter again, and returns them. */
  judge(): readonly ObservedMember[] {
    const { complaints, configurations } = this.#cluster;
    if (complaints.isEmpty && !this.#isWhole()) {
      complaints.add('an emptied member votes again', { ...configurations.current });
    }
    return this.#seats.map(({ holder }) => holder);
  }

  #isWhole(): boolean {
    const ids = this.#seats
      .map(({ holder }) => holder.memberId)
      .sort()
      .join();
    return this.#seats.every(
      ({ holder }) => holder.node?.status().confState.voters.toSorted().join() === ids,
    );
  }

  async #boot(member: ObservedMember, process: FaultyProcess): Promise<void> {
    const seat = this.#seats.find(({ holder }) => holder === member);
    if (seat !== undefined && !this.#identities.has(member)) {
      const faults = (step: string): Promise<void> | void => this.#maybeCrash(member, step);
      const outcome = await this.#heal(seat, process, { faults, disk: member.disk.of(process) });
      if (!process.isAlive) return;
      // A peer that lags can make it stop, and its supervisor then starts it again.
      if (outcome === 'stopped') {
        this.#cluster.onEnded(member);
        return;
      }
      const isJoining = outcome.kind === 'added';
      const { memberId, members } = isJoining ? outcome : { ...seat, members: this.#founders };
      member.memberId = memberId;
      this.#identities.set(member, { name: seat.name, peers: members, isJoining });
      this.#count(isJoining ? 'healed' : 'founded');
      await faults('healAfterIdentity');
    }
    await this.#cluster.open(member, process, this.#identities.get(member));
    if (member.replica === undefined || !process.isAlive) return;
    const context = { clock: process.clock, logger: nullLogger };
    await enterService(member.replica, context, new AbortController().signal, async () => {
      if (member.replica?.voters.includes(member.memberId) === false && process.isAlive)
        await this.#maybeCrash(member, 'healBeforePromote');
    });
  }

  async #heal(
    { name, holder }: Seat,
    process: FaultyProcess,
    ports: Partial<FirstStartPorts> & Pick<FirstStartPorts, 'disk'>,
  ): Promise<FirstIdentity | 'stopped'> {
    const { network, eventNumber } = this.#cluster;
    const members = this.#founders;
    const random = this.#random.fork(`${process.name} ${eventNumber}`);
    try {
      return await firstStart(
        {
          intent: 'heal',
          name,
          members,
          clusterId: CLUSTER_ID,
          mayFound: true,
          location: name,
          listenMs: 0,
          recovery: '',
          remedies: { replace: () => '', add: '', adopt: '' },
        },
        {
          network: network.of(process),
          clock: process.clock,
          random,
          requireEmpty: () => undefined,
          ...ports,
        },
      );
    } catch (error) {
      if (judgeEnding(error, holder, true) === 'restart') return 'stopped';
      if (!hasCode(error, 'RAFT_DIRECTORY_UNUSABLE')) throw error;
      this.#count('stoppedWithoutQuorum');
      return 'stopped';
    }
  }

  #maybeCrash(member: ObservedMember, step: string): Promise<void> | void {
    if (this.#isStopped || this.#random.unit() >= CRASH_RATE) return undefined;
    this.#count(step);
    this.#cluster.onCrashed(member, 'crashAtStep');
    return new Promise(() => undefined);
  }

  #lose(seat: Seat, kind: string): void {
    this.#count(kind);
    this.#cluster.crash(seat.holder, true);
    // If its successor took the same id, the observers must see that as this member's doing.
    seat.holder.memberId = '';
    this.#startEmpty(seat);
  }

  #startEmpty(seat: Seat): void {
    Object.assign(seat.holder.injuries, { isFailed: true, isToLeave: true });
    seat.holder = Object.assign(this.#cluster.addMember(), { address: seat.address });
    this.#cluster.start(seat.holder);
  }

  /** The address moves to an empty process. The old one wakes up, and later restarts elsewhere. */
  async #supersede(seat: Seat): Promise<void> {
    const old = seat.holder;
    this.#count('oldProcessReturns');
    if (old.process?.isPaused === false) old.process.pause();
    this.#cluster.network.bound.delete(seat.address);
    this.#startEmpty(seat);
    await this.#sleep(this.#random.below(EPISODE_MS));
    old.process?.resume();
    await this.#sleep(EPISODE_MS / 4);
    this.#cluster.crash(old, false);
    old.address = `${old.name}:2`;
    this.#cluster.start(old);
    await this.#sleep(EPISODE_MS / 4);
    this.#cluster.crash(old, false);
  }

  /** A second process has the seat's settings on another machine, while the real one is down. */
  async #duplicate(seat: Seat): Promise<void> {
    this.#count('duplicate');
    await this.#withImpostors([seat], (network) => ({
      dial: (...dialled) => network.dial(...dialled),
      listen: (_address, accept) => network.listen('elsewhere:0', accept),
    }));
  }

  /** Most members start without their disks, perhaps while the rest is down. */
  async #loseMajority(kept: Seat): Promise<void> {
    if (this.#seats.some(({ holder }) => holder.state?.applied().index === 0)) return;
    const lost = this.#seats.filter((each) => each !== kept);
    const isHidden = this.#random.unit() < 0.5;
    this.#count(isHidden ? 'majorityLostUnseen' : 'majorityLost');
    await this.#withImpostors(lost, (network) => network, isHidden ? this.#seats : lost);
  }

  /** Runs empty processes that must get no identity. Then the members that were `down` return. */
  async #withImpostors(
    seats: readonly Seat[],
    networkOf: (own: Network) => Network,
    down = seats,
  ): Promise<void> {
    const cluster = this.#cluster;
    for (const { holder } of down) {
      holder.injuries.isFailed = true;
      cluster.crash(holder, false);
    }
    const processes = seats.map((seat) => {
      const process = new FaultyProcess(cluster.simulator, seat.holder.name);
      const network = networkOf(cluster.network.of(process));
      const disk = new SimDisk(cluster.simulator, 'impostor').of(process);
      void this.#heal(seat, process, { network, disk }).then((outcome) => {
        if (outcome === 'stopped') return;
        const rule = 'an empty member gets no identity without its address and a quorum';
        cluster.complaints.add(rule, { name: seat.name, outcome });
      });
      return process;
    });
    await this.#sleep(EPISODE_MS);
    for (const process of processes) process.kill();
    for (const { holder } of down) {
      holder.injuries.isFailed = false;
      cluster.start(holder);
    }
  }

  #count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
    this.#cluster.note(`fault ${what}`);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#cluster.simulator.schedule(ms, resolve));
  }
}
