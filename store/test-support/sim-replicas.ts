/**
 * Real replicas and clients on simulated edges, in one process on virtual time. The engine of a
 * replica that dies keeps what a crash leaves of it, its disk what a power cut leaves.
 */
import type { Credentials } from '../../base/ports/credentials';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { Logger } from '../../base/ports/logger';
import {
  FaultyProcess,
  Simulator,
  SimDisk,
  SimNetwork,
  type SimProcess,
} from '../../base/test-support/simulator';
import { observeRebuilds } from './observe-rebuilds';
import { RAFT_UP } from '../../raft';
import { MemoryEngineSet } from '../engine';
import type { MemberStatus } from '../member-status';
import { Replica, type LeaseJournal, type ReplicaConfig } from '../replica';
import { createKvClient, type AbortableKvClient } from '../wire';
import { checkEveryStep } from '../../raft/test-support/check-every-step';

/** One member: its disk and engines outlive its process. */
export interface SimMember {
  readonly name: string;
  readonly memberId: string;
  readonly address: string;
  disk: SimDisk;
  engines: MemoryEngineSet;
  process: FaultyProcess | undefined;
  replica: Replica | undefined;
  lives: number;
  /** Can stall the running replica at a named step. */
  faults?: FaultPoint;
  leaseJournal?: LeaseJournal;
  /** Sees its log lines of that level. */
  onInfo?: Logger['info'];
  onWarn?: Logger['warn'];
  onError?: Logger['error'];
}

/** A cluster whose members come and go. */
export class SimReplicas {
  readonly simulator: Simulator;
  readonly network: SimNetwork;
  readonly members: readonly SimMember[];
  /** Unexpected failures of replicas. */
  readonly failures: unknown[] = [];
  /** False if the test uses wire clients only. */
  hasDirectClients = true;
  /** True if the test damages a state. Otherwise a start that needs a rebuild fails (S3). */
  mayRebuild = false;
  /** Without them, every client is trusted. */
  credentials: Credentials | undefined;
  readonly #config: Partial<ReplicaConfig>;
  readonly #initial: number;
  #clients = 0;

  /** Members after the first `initial` start as joining, and the test must add them. */
  constructor(
    seed: string,
    count: number,
    config: Partial<ReplicaConfig> = {},
    { initial = count }: { readonly initial?: number } = {},
  ) {
    checkEveryStep();
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
    this.#config = config;
    this.#initial = initial;
    this.members = Array.from({ length: count }, (_, i) => ({
      name: `r${i + 1}`,
      memberId: `00000000000000${(i + 17).toString(16)}`,
      address: `r${i + 1}:1`,
      disk: new SimDisk(this.simulator, `r${i + 1}`),
      engines: new MemoryEngineSet({ location: `r${i + 1}` }),
      process: undefined,
      replica: undefined,
      lives: 0,
    }));
  }

  /** Addresses of all members. */
  get endpoints(): string[] {
    return this.members.map(({ address }) => address);
  }

  /** Starts a member that is not running. */
  async start(member: SimMember, config: Partial<ReplicaConfig> = {}): Promise<void> {
    const { simulator, network } = this;
    const first = this.members.slice(0, this.#initial);
    const isJoining = !first.includes(member);
    member.lives += 1;
    const process = new FaultyProcess(simulator, member.name);
    member.process = process;
    const rebuilds = observeRebuilds((damage) => {
      if (!this.mayRebuild) throw new Error(`Unexpected rebuild: ${damage}`);
    });
    const opening = Replica.open({
      config: {
        clusterId: '00000000000000c1',
        memberId: member.memberId,
        name: member.name,
        address: member.address,
        peers: first.map(({ memberId, name, address }) => ({ memberId, name, address })),
        isJoining,
        raft: RAFT_UP,
        walSegmentBytes: 256 * 1024,
        ...this.#config,
        ...config,
        tuning: { ...this.#config.tuning, ...config.tuning },
      },
      clock: process.clock,
      random: simulator.random.fork(`${member.name} life ${member.lives}`),
      disk: member.disk.of(process),
      network: network.of(process),
      engines: member.engines,
      leaseJournal: member.leaseJournal,
      ...(this.credentials && { credentials: this.credentials }),
      faults: (step) => member.faults?.(step),
      hasDirectClients: () => this.hasDirectClients,
      logger: {
        ...rebuilds,
        warn: (message, fields) => {
          rebuilds.warn(message, fields);
          member.onWarn?.(message, fields);
        },
        error: (message, fields) => member.onError?.(message, fields),
        info: (message, fields) => member.onInfo?.(message, fields),
      },
    });
    const replica = await simulator.runUntilSettled(opening);
    member.replica = replica;
    replica.run().catch((error: unknown) => {
      if (process.isAlive) this.failures.push(error);
    });
  }

  /** Starts all. */
  async startAll(): Promise<void> {
    for (const member of this.members) await this.start(member);
  }

  /** Stops a member gracefully, as SIGTERM does. Its engines are closed, and can be reopened. */
  async stop(member: SimMember): Promise<void> {
    const { replica, process } = member;
    if (replica === undefined) return;
    await this.simulator.runUntilSettled(replica.close());
    member.replica = undefined;
    process?.kill();
    member.engines = member.engines.killed();
  }

  /** Kills a member as SIGKILL does. The operating system keeps its unsynced writes. */
  kill(member: SimMember): void {
    member.process?.kill();
    member.replica = undefined;
    member.engines = member.engines.killed();
  }

  /** Empties the directory of a member that is not running. */
  wipe(member: SimMember): void {
    member.disk = new SimDisk(this.simulator, `${member.name} wiped`);
    member.engines = new MemoryEngineSet({ location: member.name });
  }

  /** Ends members at this instant and cuts their power: what was not synced is lost. */
  powerCut(members: readonly SimMember[]): void {
    for (const member of members) {
      member.process?.kill();
      member.replica = undefined;
      member.disk.powerCut();
      member.engines = member.engines.powerCut(this.simulator.random);
    }
  }

  /** A client in a process of its own. */
  client(
    endpoints: readonly string[] = this.endpoints,
    options: { readonly prefersLeader?: boolean } = {},
  ): { kv: AbortableKvClient; process: SimProcess } {
    const name = `client${++this.#clients}`;
    const process = this.simulator.process(name);
    const kv = createKvClient({
      network: this.network.of(process),
      clock: process.clock,
      random: this.simulator.random.fork(name),
      endpoints,
      ...options,
    });
    return { kv, process };
  }

  /** The status of each running member. */
  async statuses(): Promise<MemberStatus[]> {
    const running = this.members.flatMap(({ replica }) => (replica === undefined ? [] : [replica]));
    const asked = Promise.all(running.map((replica) => replica.status()));
    return this.simulator.runUntilSettled(asked);
  }

  /** Waits for a leader that a majority follows. */
  async leader(): Promise<SimMember> {
    for (let i = 0; i < 200; i++) {
      const statuses = await this.statuses();
      for (const member of this.members) {
        const followers = statuses.filter(({ leaderId }) => leaderId === member.memberId).length;
        const isRunning = member.replica !== undefined;
        if (isRunning && followers * 2 > this.members.length) return member;
      }
      await this.simulator.runFor(50);
    }
    throw new Error('No leader was elected within 10 virtual seconds');
  }
}
