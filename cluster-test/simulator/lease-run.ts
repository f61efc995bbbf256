/**
 * The clients of leases and locks in a simulated run. The workers and the checkers are those of
 * `keelson cluster-test`; only the processes that they run in are simulated.
 */
import { delay } from '../../base/ports/clock';
import { FaultyProcess } from '../../base/test-support/simulator/faulty-process';
import { createKvClient } from '../../store/wire';
import { Breaches } from '../fault-injection/check/breaches';
import type { Invariant } from '../fault-injection/check/invariants';
import { LeaseCheck } from '../fault-injection/check/lease-check';
import { checkSections } from '../fault-injection/check/section-check';
import type { HistoryRecord } from '../fault-injection/history/record';
import { leaseWorkers, TTL_SECONDS_MAX } from '../fault-injection/load/lease-workers';
import { lockWorkers } from '../fault-injection/load/lock-workers';
import type { Stage, Worker } from '../fault-injection/load/workload';
import type { Swarm } from './faults/swarm';
import type { ObservedCluster } from './observers/observed-cluster';

type LeaseSwarm = NonNullable<Swarm['leases']>;

const LOCK_PROCESSES = ['l1', 'l2'];
/** The names of the clients' processes. */
export const LEASE_PROCESSES = ['leases', ...LOCK_PROCESSES];
/** A leader proposes an expiry at least once a second. */
const STEP_MS = 2_000;

/** Runs the workers, and checks their history. */
export class LeaseRun {
  readonly #cluster: ObservedCluster;
  readonly #swarm: LeaseSwarm;
  readonly #electionMs: number;
  readonly #records: HistoryRecord[] = [];
  #isWorking = true;
  #isPulsing = true;
  #working: Promise<unknown> = Promise.resolve();

  constructor(cluster: ObservedCluster, swarm: LeaseSwarm) {
    this.#cluster = cluster;
    this.#swarm = swarm;
    this.#electionMs = cluster.swarm.raft.tickMs * cluster.swarm.raft.electionTimeoutTicks;
  }

  /** Resolves after `finish`. A rejection is a bug. */
  async run(): Promise<void> {
    const stage = this.#stage('leases');
    const replicas = (): string[] => this.#cluster.members.map(({ address }) => address);
    const [pulses, ...others] = leaseWorkers(stage, { ...this.#swarm, replicas });
    const lanes = others.map((worker) => work(stage, worker, () => this.#isWorking));
    for (const name of LOCK_PROCESSES) {
      const own = this.#stage(name);
      lanes.push(...lockWorkers(own, name).map((each) => work(own, each, () => this.#isWorking)));
    }
    this.#working = Promise.all(lanes);
    await Promise.all([this.#working, pulses && work(stage, pulses, () => this.#isPulsing)]);
  }

  /** Stops the workers, and sends pulses until every lease must have ended. Needs a quorum. */
  async finish(): Promise<void> {
    this.#isWorking = false;
    await this.#working;
    const ms = 1.1 * (TTL_SECONDS_MAX * 1_000 + this.#electionMs) + 3 * STEP_MS;
    await new Promise<void>((resolve) => this.#cluster.simulator.schedule(ms, resolve));
    this.#isPulsing = false;
  }

  /** Adds each breach to the cluster's complaints. */
  judge(): void {
    const { timeline, complaints, swarm } = this.#cluster;
    const breaches = new Breaches();
    const leases = new LeaseCheck(timeline, breaches, {
      electionMs: this.#electionMs,
      driftMax: swarm.driftMax,
      stepMs: STEP_MS,
      mayRenewalsWait: (swarm.periods?.leaseCheckpointMs ?? Infinity) < 2_000 * TTL_SECONDS_MAX,
    });
    for (const record of this.#records) {
      if (record.kind === 'lease' || record.kind === 'pulse') leases.see(record);
    }
    timeline.isComplete = true;
    leases.finish();
    checkSections(
      this.#records.filter((record) => record.kind === 'section'),
      breaches,
    );
    for (const { rule, what, records } of breaches.list) {
      complaints.add(rule as Invariant, { what, records });
    }
  }

  #stage(name: string): Stage {
    const cluster = this.#cluster;
    const { simulator } = cluster;
    const process = new FaultyProcess(simulator, name);
    const random = simulator.random.fork(`work of ${name}`);
    const { clock } = process;
    const network = cluster.network.of(process);
    let connections = 0;
    return {
      random,
      clock,
      nowMs: () => simulator.nowMs,
      notebook: {
        add: (record) => {
          this.#records.push(record);
          cluster.note(`${name} ${JSON.stringify(record)}`);
        },
      },
      connect: (replica) =>
        createKvClient({
          network,
          clock,
          random: random.fork(`connection ${++connections}`),
          endpoints: replica === undefined ? cluster.endpoints() : [replica],
        }),
      block: (ms) => {
        process.pause();
        return new Promise<void>((resolve) => {
          simulator.schedule(ms, () => {
            // The deferred events follow this one, and so the caller's continuation.
            process.resume();
            resolve();
          });
        });
      },
    };
  }
}

async function work(stage: Stage, { next, pauseMs }: Worker, isOn: () => boolean): Promise<void> {
  while (isOn()) {
    await delay(stage.clock, 2 * pauseMs * stage.random.unit());
    await next();
  }
}
