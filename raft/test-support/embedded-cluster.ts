/** Members of `startRaftNode` that replicate a list, on simulated time, disks and network. */
import { assert } from '../../base/assert';
import { utf8 } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import type { Clock } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import type { Network } from '../../base/ports/network';
import { RAFT_UP, toMemberId, type MemberId } from '../core';
import { EmbeddedMember, type EmbeddedOptions, type RaftStateMachine } from '../embedded';
import { SimDisk } from '../../base/test-support/simulator/sim-disk';
import { SimNetwork } from '../../base/test-support/simulator/sim-network';
import { Simulator, type SimProcess } from '../../base/test-support/simulator/simulator';
import { checkEveryStep } from './check-every-step';

/** One start of a member. */
export interface EmbeddedLife {
  readonly process: SimProcess;
  readonly member: EmbeddedMember;
  readonly state: { items: string[]; applies: number; snapshots: number };
  /** Why the member has failed, once it has. */
  failure?: unknown;
}

/** How a member differs from the default. */
export interface EmbeddedVariant extends Partial<Omit<EmbeddedOptions, 'machine'>> {
  /** The machine's `apply` throws for items that start with this, as well as for "bad". */
  readonly rejects?: string | undefined;
  readonly machine?: Partial<EmbeddedOptions['machine']>;
}

/** `apply` appends an item, and returns the length of the list. */
export class EmbeddedCluster {
  readonly simulator: Simulator;
  readonly network: SimNetwork;
  readonly founders: readonly string[];
  readonly disks = new Map<string, SimDisk>();
  readonly lives = new Map<string, EmbeddedLife>();
  /** Applies to the members that start from now on. */
  wrapNetwork: (network: Network, clock: Clock) => Network = (network) => network;

  constructor(seed: string, founders: readonly string[] = ['a', 'b', 'c']) {
    checkEveryStep();
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
    this.founders = founders;
  }

  /** Founds a cluster with these members, and appends "first". */
  static async start(
    seed: string,
    members: Readonly<Record<string, EmbeddedVariant>> = { a: {}, b: {}, c: {} },
  ): Promise<EmbeddedCluster> {
    const cluster = new EmbeddedCluster(seed, Object.keys(members));
    for (const [name, variant] of Object.entries(members)) await cluster.start(name, variant);
    await cluster.run(cluster.at('a').propose('first'));
    return cluster;
  }

  /** Starts a member on its disk. One that is no founder joins. */
  async start(name: string, variant: EmbeddedVariant = {}): Promise<EmbeddedLife> {
    const { simulator, disks, founders } = this;
    const process = simulator.process(name);
    const disk = disks.getOrInsertComputed(name, () => new SimDisk(simulator, name));
    const state = { items: [], applies: 0, snapshots: 0 };
    const opening = EmbeddedMember.open({
      clusterId: '00000000000000c1',
      name,
      members: new Map([...founders, name].map((each) => [each, `${each}:1`])),
      idOf,
      isJoining: !founders.includes(name),
      settings: RAFT_UP,
      requestTimeoutMs: 3_000,
      snapshotEveryEntries: 10,
      walSegmentBytes: 16 * 1024,
      retainedLogBytes: 0,
      isMutuallyAuthenticated: false,
      directory: name,
      disk: disk.of(process),
      network: this.wrapNetwork(this.network.of(process), process.clock),
      clock: process.clock,
      random: simulator.random.fork(`${name} ${simulator.eventCount}`),
      logger: nullLogger,
      ...variant,
      machine: { ...listMachine(state, variant.rejects), ...variant.machine },
    });
    const life: EmbeddedLife = { process, state, member: await this.run(opening) };
    life.member.ended.catch((error: unknown) => (life.failure = error));
    this.lives.set(name, life);
    return life;
  }

  run<T>(promise: Promise<T>): Promise<T> {
    return this.simulator.runUntilSettled(promise);
  }

  life(name: string): EmbeddedLife {
    const life = this.lives.get(name);
    assert(life !== undefined, 'the member was started', { name });
    return life;
  }

  at(name: string): EmbeddedMember {
    return this.life(name).member;
  }

  /** A linearizable read of the list. */
  items(name: string): Promise<string[]> {
    const { member, state } = this.life(name);
    return this.run(member.read(() => [...state.items]));
  }

  /** Appends items through the member that has run the longest. */
  async fill(count: number): Promise<void> {
    const [name = ''] = this.lives.keys();
    for (let i = 0; i < count; i++) await this.run(this.at(name).propose(`item ${i}`));
  }

  powerCut(name: string): void {
    this.life(name).process.kill();
    this.lives.delete(name);
    this.disks.get(name)?.powerCut();
  }

  /** The leader, then the followers. */
  roles(): [string, string, string] {
    const rank = (name: string): number => Number(this.at(name).status().isLeader);
    return [...this.lives.keys()].sort((x, y) => rank(y) - rank(x)) as [string, string, string];
  }
}

/** The id of a member of these clusters. */
export function idOf(name: string): MemberId {
  return toMemberId(crc32(utf8(name)).toString(16).padStart(16, '0'));
}

function listMachine(state: EmbeddedLife['state'], rejects = 'bad'): RaftStateMachine {
  return {
    apply: (command) => {
      const item = String(command);
      state.applies += 1;
      if (item.startsWith('bad') || item.startsWith(rejects)) throw new RangeError('a bad item');
      return state.items.push(item);
    },
    snapshot: () => {
      state.snapshots += 1;
      return state.items;
    },
    restore: (items) => (state.items = items as string[]),
  };
}
