/**
 * Injects and later clears faults, either drawn from a seed or listed in a saved schedule. Every
 * action is a simulator event, and draws use their own random stream. The faults are recorded, so
 * that a run can be replayed from the list.
 */
import type { Random } from '../../../base/ports/random';
import { drawDelay, drawFault, pairs, sayFault, type Fault, type LinkFault } from './fault';
import type { ObservedCluster } from '../observers/observed-cluster';
import type { ObservedMember } from '../observers/observed-member';
import {
  damageStored,
  disturbDisk,
  disturbProcess,
  healMember,
  type DamageFault,
} from './member-faults';
import { GOOD_NETWORK } from '../../../base/test-support/simulator/network-conditions';
import type { FaultKind, NetworkFault } from './swarm';

/** Which members are healed in the liveness phase, and which of the others can still reach them. */
export interface Healing {
  readonly core: readonly string[];
  /** Members outside the core whose messages to the core are dropped too. */
  readonly mute: readonly string[];
}

/** The name of the client in the liveness phase. */
export const PROBE = 'probe';

/** The minimum time that a supervisor takes to restart a process. */
const RESTART_MS = 100;

/** Fault kinds, and the outcomes of members exiting on their own. */
type Counted = FaultKind | 'endedForGood' | 'startedAgain';

/** A crash that is armed now and triggered by a later event. */
type CrashFault = Extract<Fault, { kind: 'crashAtWrite' | 'crashAtStep' | 'crashAfterVote' }>;

/** The faults of one run. */
export class FaultPlan {
  readonly #cluster: ObservedCluster;
  readonly #random: Random;
  readonly #links = new Set<LinkFault>();
  readonly #clients: readonly string[];
  readonly #armed = new Map<ObservedMember, CrashFault>();
  readonly counts = new Map<Counted, number>();
  /** The faults injected so far, in order. */
  readonly faults: Fault[] = [];
  #isOver = false;
  #powerCutAwayMs = 0;

  constructor(cluster: ObservedCluster, clients: readonly string[]) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#random = cluster.simulator.random.fork('fault plan');
    cluster.onCrashed = (member, kind) => {
      if (kind === 'powerCutAllAtWrite') {
        this.#cutPowerOfAll(kind);
        return;
      }
      member.process?.kill();
      const fault = this.#armed.get(member);
      const { isPowerCut = false, lastsMs = 0 } = fault ?? {};
      cluster.simulator.schedule(0, () => this.#end(member, isPowerCut, kind, lastsMs));
    };
    // A supervisor restarts a member that exits on a write error, also in the liveness phase.
    cluster.onEnded = (member) => {
      cluster.simulator.schedule(0, () => {
        this.#armed.delete(member);
        this.#count(member.injuries.isFailed ? 'endedForGood' : 'startedAgain');
        cluster.crash(member, false);
        const awayMs = this.#isOver ? RESTART_MS : cluster.swarm.faultLastsMs;
        cluster.simulator.schedule(awayMs, () => this.#restart(member));
      });
    };
  }

  /** Starts injecting faults drawn from the seed. */
  start(): void {
    const { simulator, swarm } = this.#cluster;
    const ms = drawDelay(this.#random, swarm.faultEveryMs);
    simulator.schedule(ms, () => {
      if (this.#isOver) return;
      const targets = {
        members: this.#cluster.members.map(({ name }) => name),
        clients: this.#clients,
      };
      const fault = drawFault(this.#random, swarm, targets, simulator.nowMs);
      if (fault !== undefined) this.#carryOut(fault);
      this.start();
    });
  }

  /** Injects exactly the faults that a schedule lists. */
  follow(faults: readonly Fault[]): void {
    for (const fault of faults) {
      this.#cluster.simulator.schedule(fault.atMs, () => {
        if (!this.#isOver) this.#carryOut(fault);
      });
    }
  }

  /** Draws at least a majority to heal, from the members whose storage is never damaged. */
  drawHealing(): Healing {
    const { simulator, swarm, members } = this.#cluster;
    if (swarm.catchUp !== undefined) return { core: members.map(({ name }) => name), mute: [] };
    const random = simulator.random.fork('core');
    const core = members.map(({ name }) => name).filter((name) => !isIn(swarm.damageable, name));
    const majority = Math.floor(members.length / 2) + 1;
    const size = majority + random.below(core.length - majority + 1);
    const outside = members.map(({ name }) => name).filter((name) => !isIn(core, name));
    while (core.length > size) outside.push(...core.splice(random.below(core.length), 1));
    return { core, mute: outside.filter(() => random.unit() < 0.5) };
  }

  /**
   * Starts the liveness phase by healing only the core. The other members keep their faults and
   * receive nothing more from the core, though they may still send to it.
   */
  heal(healing: Healing): readonly ObservedMember[] {
    this.#isOver = true;
    const { members, network, swarm } = this.#cluster;
    // With membership churn, heal all members: a majority drawn earlier may no longer be one.
    const allMembers = members.filter(({ injuries }) => !injuries.isFailed).map(({ name }) => name);
    const { core, mute } = swarm.churnEveryMs > 0 ? { core: allMembers, mute: [] } : healing;
    const healed = members.filter(({ name }) => core.includes(name));
    const outside = members.filter((member) => !healed.includes(member)).map(({ name }) => name);
    this.#links.clear();
    for (const fault of pairs('cut', core, outside)) this.#links.add(fault);
    for (const fault of pairs('cut', mute, core)) this.#links.add(fault);
    this.#applyLinks();
    network.healed = new Set([...core, ...this.#clients, PROBE, 'operator']);
    for (const member of healed) {
      healMember(member);
      if (this.#cluster.isUp(member)) member.process?.resume();
      else this.#cluster.start(member);
    }
    return healed;
  }

  #count(kind: Counted): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    this.#cluster.note(`fault ${kind}`);
  }

  #member(name: string): ObservedMember | undefined {
    return this.#cluster.members.find((member) => member.name === name);
  }

  #carryOut(fault: Fault): void {
    this.faults.push(fault);
    this.#cluster.note(sayFault(fault));
    switch (fault.kind) {
      case 'powerCutAll':
        for (const [name, awayMs] of Object.entries(fault.awayMs)) {
          const each = this.#member(name);
          if (each !== undefined && this.#cluster.isUp(each)) {
            this.#end(each, true, fault.kind, awayMs);
          }
        }
        return;
      case 'transfer':
        this.#transfer();
        return;
      case 'crashAfterChange':
        this.#crashAfterChange(fault.afterMs, fault.lastsMs);
        return;
      case 'blackout': {
        this.#count(fault.kind);
        const names = this.#cluster.members.map(({ name }) => name);
        this.#breakLinks(pairs('cut', names, names), fault.awayMs);
        return;
      }
      case 'partition':
      case 'isolate':
      case 'oneWay':
      case 'clog':
      case 'slowLink':
      case 'fullLink':
      case 'cutClient':
        this.#count(fault.kind);
        this.#breakLinks(fault.links, fault.lastsMs);
        return;
      case 'flapping':
        this.#count(fault.kind);
        this.#flap(fault.links, fault.everyMs, fault.lastsMs);
        return;
      case 'lossyNetwork':
      case 'slowNetwork':
      case 'tailNetwork':
      case 'doubledFrames':
      case 'overtakenFrames':
      case 'flippedFrames':
      case 'staleFrames':
        this.#disturbNetwork(fault);
        return;
      default: {
        // A shrunk schedule may name members that no longer exist.
        const member = this.#member(fault.member);
        if (member !== undefined) this.#breakMember(member, fault);
      }
    }
  }

  #breakMember(member: ObservedMember, fault: Extract<Fault, { readonly member: string }>): void {
    if (member.injuries.isFailed) return;
    const isUp = this.#cluster.isUp(member);
    switch (fault.kind) {
      case 'kill':
      case 'powerCut':
        if (isUp) this.#end(member, fault.kind === 'powerCut', fault.kind, fault.lastsMs);
        else if (fault.kind === 'powerCut') this.#cluster.cutPower(member);
        return;
      case 'crashAtWrite':
      case 'crashAtStep':
      case 'crashAfterVote':
        if (isUp) this.#arm(member, fault);
        return;
      case 'powerCutAllAtWrite':
        if (!isUp) return;
        member.crashInEngineWrites = fault.after;
        this.#powerCutAwayMs = fault.awayMs;
        return;
      case 'staleRead':
        this.#count(fault.kind);
        member.disk.conditions.staleWhere = fault.where;
        return;
      case 'logRot':
      case 'engineRot':
      case 'engineHole':
        this.#damage(member, fault);
        return;
      case 'pause':
      case 'slowCpu':
      case 'drift':
      case 'wallJump':
        if (disturbProcess(member, fault, this.#after)) this.#count(fault.kind);
        return;
      default:
        this.#count(fault.kind);
        disturbDisk(member, fault, this.#after);
    }
  }

  /** Kills the process, if it is running, and damages its storage before the restart. */
  #damage(member: ObservedMember, fault: DamageFault): void {
    this.#armed.delete(member);
    this.#cluster.crash(member, false);
    if (damageStored(member, fault)) {
      this.#count(fault.kind);
      // A hole is in unsynced data, so it excuses nothing (S3).
      member.injuries.isDamaged ||= fault.kind !== 'engineHole';
      member.injuries.isStateDamaged ||= fault.kind === 'engineRot';
    }
    this.#after(fault.lastsMs, () => this.#restart(member));
  }

  #restart(member: ObservedMember): void {
    if (!this.#cluster.isUp(member) && !member.injuries.isFailed) this.#cluster.start(member);
  }

  #disturbNetwork(fault: Extract<Fault, { kind: NetworkFault }>): void {
    const { conditions } = this.#cluster.network;
    this.#count(fault.kind);
    Object.assign(conditions, fault.conditions);
    this.#after(fault.lastsMs, () => {
      for (const name of Object.keys(fault.conditions) as (keyof typeof conditions)[]) {
        conditions[name] = GOOD_NETWORK[name];
      }
    });
  }

  /** Alternately breaks and heals the links for `leftMs`. */
  #flap(links: readonly LinkFault[], everyMs: number, leftMs: number): void {
    this.#breakLinks(links, everyMs / 2);
    if (leftMs > everyMs) this.#after(everyMs, () => this.#flap(links, everyMs, leftMs - everyMs));
  }

  /** Called during one member's event. Kills all processes at once, so that no other event runs. */
  #cutPowerOfAll(kind: FaultKind): void {
    const members = this.#cluster.members.filter((member) => this.#cluster.isUp(member));
    for (const { process } of members) process?.kill();
    const awayMs = this.#powerCutAwayMs;
    this.#cluster.simulator.schedule(0, () => {
      for (const member of members) this.#end(member, true, kind, awayMs);
    });
  }

  #crashAfterChange(afterMs: number, lastsMs: number): void {
    const cluster = this.#cluster;
    cluster.onChangeApplied = (member) => {
      cluster.onChangeApplied = () => undefined;
      const { process } = member;
      cluster.simulator.schedule(afterMs, () => {
        if (this.#isOver || member.process !== process) return;
        this.#end(member, false, 'crashAfterChange', lastsMs);
      });
    };
  }

  #transfer(): void {
    const { members } = this.#cluster;
    const leader = members.find(({ node }) => node?.status().role === 'leader');
    if (leader?.node === undefined || !this.#cluster.isUp(leader)) return;
    this.#count('transfer');
    leader.node.transferLeadership().catch(() => undefined);
  }

  #arm(member: ObservedMember, fault: CrashFault): void {
    this.#armed.set(member, fault);
    if (fault.kind === 'crashAtWrite') member.crashInWrites = fault.after;
    else if (fault.kind === 'crashAtStep') member.crashInSteps = fault.after;
    else member.isCrashingAfterVote = true;
  }

  #end(member: ObservedMember, isPowerCut: boolean, kind: FaultKind, awayMs: number): void {
    // Another fault has killed it at the same instant.
    if (member.process === undefined) return;
    this.#armed.delete(member);
    this.#count(kind);
    this.#cluster.crash(member, isPowerCut);
    this.#after(awayMs, () => this.#restart(member));
  }

  #breakLinks(links: readonly LinkFault[], lastsMs: number): void {
    // Copy the links: two faults may list the same one, and each must clear only its own.
    const made = links.map((link): LinkFault => [...link]);
    for (const link of made) this.#links.add(link);
    this.#applyLinks();
    this.#after(lastsMs, () => {
      for (const link of made) this.#links.delete(link);
      this.#applyLinks();
    });
  }

  #applyLinks(): void {
    const { network } = this.#cluster;
    network.heal();
    for (const [kind, from, to] of this.#links) network[kind](from, to);
  }

  #after = (ms: number, run: () => void): void => {
    this.#cluster.simulator.schedule(ms, () => {
      if (!this.#isOver) run();
    });
  };
}

function isIn(names: readonly string[], name: string): boolean {
  return names.includes(name);
}
