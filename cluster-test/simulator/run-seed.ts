/**
 * Runs one seed in two phases. Safety: the swarm's faults are injected while clients work and the
 * observers check every event. Liveness: only a majority is healed, and within 20 election timeouts
 * it must have one leader, serve requests and converge. Finally the whole history is checked.
 * A seed of catching up heals all members instead, and they must first catch up with a writer.
 */
import { utf8 } from '../../base/encoding/bytes';
import { mark, observeMarks } from '../../base/mark';
import { isStoreError } from '../../store/errors';
import { NO_ID } from '../../base/encoding/hex-id';
import { judgeRevisionOrder } from '../fault-injection/check';
import { CatchUpCheck } from '../fault-injection/check/catch-up-check';
import type { Violation } from '../fault-injection/check/complaints';
import type { Invariant } from '../fault-injection/check/invariants';
import type { KeyState } from '../fault-injection/check/revision-order';
import { withoutAmbient } from './ambient-guard';
import { isLockKey } from '../fault-injection/load/lock-workers';
import { drawCatchUpSwarm, lastFaults, STEADY_PAUSE_MS } from './faults/catch-up-swarm';
import { DiskLosses, drawHealSwarm, isHealSeed } from './faults/disk-losses';
import type { Fault } from './faults/fault';
import { FaultPlan, type Healing } from './faults/fault-plan';
import { LEASE_PROCESSES, LeaseRun } from './lease-run';
import { ObservedCluster } from './observers/observed-cluster';
import { positionOf, type ObservedMember } from './observers/observed-member';
import type { Schedule } from './faults/schedule';
import { drawLeaseSwarm } from './faults/lease-swarm';
import { MemberChurn } from './faults/member-churn';
import { drawSwarm, type Swarm } from './faults/swarm';
import { storedBy } from './observers/seen-values';
import { installTaps } from './observers/taps';
import { WatchObserver } from './observers/watch-observers';
import { Calls, WorkloadClient } from './workload';

/** The result and statistics of one seed. */
export interface SeedReport {
  readonly seed: string;
  readonly swarm: Swarm;
  readonly events: number;
  readonly virtualMs: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly marks: Readonly<Record<string, number>>;
  readonly digest: string;
  readonly revisions: number;
  readonly elections: number;
  readonly entries: number;
  readonly answered: number;
  readonly unknown: number;
  readonly refused: number;
  readonly batches: number;
  readonly leasesExpired: number;
  /** The snapshots and rebuilds that members began to receive. */
  readonly snapshots: number;
  /** Time from healing until the core has converged. */
  readonly recoveryMs: number;
  /** Empty if nothing is wrong. */
  readonly violations: readonly string[];
  /** Details for diagnosing and replaying a failure. */
  readonly failure?: SeedFailure;
}

/** What is kept of a failure. */
export interface SeedFailure {
  readonly violations: readonly Violation[];
  /** The injected faults, as a schedule would list them. */
  readonly faults: readonly Fault[];
  readonly healing: Healing;
  /** The last events, one lane per member. */
  readonly trace: readonly string[];
}

/** Overrides and hooks for running a seed. */
export interface RunOptions {
  /** Limits and faults from a list; the seed gives the rest. */
  readonly schedule?: Schedule;
  /** Stops after this many events, without the final checks. */
  readonly untilEvent?: number;
  /** Called with each trace line as it is added. */
  readonly onTrace?: (line: string) => void;
}

/** Upper bound on the time to detect a broken link in the simulated network. */
const LINK_NOTICE_MS = 5_000;
/** Without faults, a membership change in progress completes within this time. */
const CHURN_END_MS = 20_000;
/** A lock holder may still wait, block and close its client, and then the last leases expire. */
const LEASE_RUN_END_MS = 120_000;
/** Time to notice the healing and elect a leader, and for several snapshots' worth of transfer. */
const CATCH_UP = { withinMs: 45_000, lagMs: 500, snapshotsMax: 1 };
const LOOK_EVERY_EVENTS = 25;
const LEASE_TTL_MS_MAX = 5_000;
/** After this long without a leader, no traffic from the last one is still in flight. */
const LONG_WITHOUT_LEADER_MS = 60_000;

/** Runs a seed with ambient sources disabled, and reports its violations and statistics. */
export async function runSeed(seed: string, options: RunOptions = {}): Promise<SeedReport> {
  const run = new SeedRun(seed, options);
  const marks = new Map<string, number>();
  const before = observeMarks((name) => void marks.set(name, (marks.get(name) ?? 0) + 1));
  const removeTaps = installTaps(run.cluster);
  const onRejection = (error: unknown): void => run.stray(error);
  process.on('unhandledRejection', onRejection);
  try {
    await withoutAmbient(
      (what) => run.cluster.complaints.add('no real clock or unseeded randomness', { what }),
      () => run.run(),
    );
  } finally {
    process.off('unhandledRejection', onRejection);
    removeTaps();
    observeMarks(before);
  }
  return run.report(Object.fromEntries([...marks].sort()));
}

class SeedRun {
  readonly seed: string;
  readonly swarm: Swarm;
  readonly cluster: ObservedCluster;
  readonly #calls = new Calls();
  readonly #clients: WorkloadClient[] = [];
  readonly #writer: WorkloadClient | undefined;
  readonly #watchers: WatchObserver[] = [];
  readonly #leaseRun: LeaseRun | undefined;
  readonly #plan: FaultPlan;
  readonly #churn: MemberChurn | DiskLosses;
  readonly #schedule: Schedule | undefined;
  readonly #healing: Healing;
  readonly #untilEvent: number;
  #recoveryMs = 0;
  #ledMs = 0;

  constructor(seed: string, { schedule, untilEvent, onTrace }: RunOptions) {
    this.seed = seed;
    this.#untilEvent = untilEvent ?? Infinity;
    this.swarm = schedule?.swarm ?? swarmOf(seed);
    this.cluster = new ObservedCluster(seed, this.swarm);
    this.cluster.trace.onLine = onTrace;
    onTrace?.(this.cluster.trace.head());
    const names: string[] = [];
    for (let i = 1; i <= this.swarm.clients; i++) {
      names.push(`c${i}`);
      this.#clients.push(new WorkloadClient(this.cluster, this.#calls, `c${i}`));
    }
    for (let i = 1; i <= this.swarm.watchers; i++) {
      names.push(`w${i}`);
      this.#watchers.push(new WatchObserver(this.cluster, `w${i}`));
    }
    if (this.swarm.leases !== undefined) {
      names.push(...LEASE_PROCESSES);
      this.#leaseRun = new LeaseRun(this.cluster, this.swarm.leases);
    }
    if (this.swarm.catchUp !== undefined) {
      names.push('writer');
      this.#writer = new WorkloadClient(this.cluster, this.#calls, 'writer');
    }
    this.#plan = new FaultPlan(this.cluster, names);
    this.#churn = isHealSeed(seed) ? new DiskLosses(this.cluster) : new MemberChurn(this.cluster);
    this.#schedule = schedule;
    this.#healing = schedule?.healing ?? this.#plan.drawHealing();
  }

  stray(error: unknown): void {
    const stack = error instanceof Error ? error.stack?.split('\n').slice(1, 5) : undefined;
    this.cluster.complaints.add('no unhandled rejection', { error: String(error), stack });
  }

  async run(): Promise<void> {
    const { cluster, swarm } = this;
    for (const member of cluster.members) cluster.start(member);
    for (const each of [...this.#clients, ...this.#watchers]) {
      each.run().catch((error: unknown) => this.stray(error));
    }
    this.#leaseRun?.run().catch((error: unknown) => this.stray(error));
    this.#writer?.writeSteadily(STEADY_PAUSE_MS).catch((error: unknown) => this.stray(error));
    if (this.#schedule === undefined) this.#plan.start();
    this.#plan.follow(this.#schedule?.faults ?? lastFaults(swarm));
    if (swarm.churnEveryMs > 0) this.#churn.run().catch((error: unknown) => this.stray(error));
    await this.#until('', swarm.safetyMs, () => false);
    await this.#liveness();
    if (this.#isClean && !this.#isCutShort)
      this.#judge(await this.#wait('final states', this.#finalStates()));
  }

  get #isClean(): boolean {
    return this.cluster.complaints.isEmpty;
  }

  get #isCutShort(): boolean {
    return this.cluster.eventNumber >= this.#untilEvent;
  }

  /** Runs events until `isDone`. On timeout, reports a violation of `what` unless it is empty. */
  async #until(what: Invariant | '', withinMs: number, isDone: () => boolean): Promise<void> {
    const { simulator } = this.cluster;
    const endMs = simulator.nowMs + withinMs;
    while (this.#isClean && !isDone() && !this.#isCutShort) {
      if (simulator.nowMs >= endMs) {
        if (what !== '') this.cluster.complaints.add(what, { withinMs, members: this.#members() });
        return;
      }
      await simulator.step();
      if (++this.cluster.eventNumber % LOOK_EVERY_EVENTS !== 0) continue;
      this.cluster.look();
      this.#lookForLeader();
    }
  }

  #lookForLeader(): void {
    const { members, simulator } = this.cluster;
    if (!members.some(({ node }) => node?.leadership().isLeader === true)) return;
    const isLong = simulator.nowMs - this.#ledMs > LONG_WITHOUT_LEADER_MS;
    if (isLong) mark('quorum lost for long and back');
    this.#ledMs = simulator.nowMs;
  }

  async #wait<T>(what: Invariant, promise: Promise<T>, withinMs = 30_000): Promise<T | undefined> {
    const settled: { value?: T; isOver?: boolean } = {};
    promise.then(
      (value) => Object.assign(settled, { value, isOver: true }),
      (error: unknown) => {
        this.stray(error);
      },
    );
    await this.#until(what, withinMs, () => settled.isOver === true);
    return settled.value;
  }

  #members(): unknown {
    return this.cluster.members.map(({ name, node, process }) => ({
      name,
      isAlive: process?.isAlive,
      isPaused: process?.isPaused,
      status: node?.status(),
    }));
  }

  async #liveness(): Promise<void> {
    const { cluster, swarm } = this;
    const core = await this.#heal();
    const healedMs = cluster.simulator.nowMs;
    const electionMs = swarm.raft.tickMs * swarm.raft.electionTimeoutTicks;
    // Slow disk operations that are already in flight keep their latency after healing.
    const busyUntilMs = Math.max(...core.map(({ disk }) => disk.busyUntilMs));
    const busyMs = Math.max(0, busyUntilMs - healedMs);
    const boundMs = 20 * electionMs + LINK_NOTICE_MS + busyMs;
    await this.#catchUp(busyMs);
    await this.#until('a healed majority has one leader', boundMs, () => hasOneLeader(core));
    const ids = core.map(({ address }) => address);
    const answered = { isDone: false };
    this.#probe(ids, answered).catch((error: unknown) => this.stray(error));
    await this.#until('a healed majority responds', boundMs, () => answered.isDone);
    for (const client of this.#clients) client.isStopped = true;
    await this.#finishLeases();
    const settleMs = boundMs + 2 * swarm.requestTimeoutMs + 10_000;
    await this.#until('a healed majority agrees', settleMs, () => this.#isAgreed(core));
    this.#recoveryMs = cluster.simulator.nowMs - healedMs;
    // Renewals have stopped. A new leader gives a lease its TTL plus an election timeout, and the
    // leader may change once more; expiries are proposed once a second (S41, S46).
    const leasesMs = LEASE_TTL_MS_MAX + 2 * 2 * electionMs + 2_000 + boundMs;
    await this.#until(
      'a lease expires in time',
      leasesMs,
      () => cluster.leases.running().length === 0,
    );
    const watchedMs = boundMs + 15_000;
    for (const watcher of this.#watchers) {
      watcher.catchUp().catch((error: unknown) => this.stray(error));
    }
    await this.#until('every watch catches up', watchedMs, () =>
      this.#watchers.every(({ next }) => next > cluster.truth.revision),
    );
  }

  async #catchUp(busyMs: number): Promise<void> {
    if (this.#writer === undefined) return;
    const { members, simulator, complaints } = this.cluster;
    const bounds = { ...CATCH_UP, withinMs: CATCH_UP.withinMs + busyMs };
    const check = new CatchUpCheck(bounds, simulator.nowMs, members.map(positionOf));
    await this.#until('', Infinity, () => {
      const verdict = check.see(simulator.nowMs, members.map(positionOf));
      if (verdict?.kind === 'violated') complaints.add(verdict.rule, { what: verdict.what });
      return verdict !== undefined;
    });
    this.#writer.isStopped = true;
  }

  async #finishLeases(): Promise<void> {
    if (this.#leaseRun === undefined) return;
    await this.#wait('a healed majority responds', this.#leaseRun.finish(), LEASE_RUN_END_MS);
    if (this.#isClean && !this.#isCutShort) this.#leaseRun.judge();
  }

  /** Heals the core, and returns the members that must now form a working cluster. */
  async #heal(): Promise<readonly ObservedMember[]> {
    const core = this.#plan.heal(this.#healing);
    if (this.swarm.churnEveryMs === 0) return core;
    this.#churn.stop();
    await this.#until('', CHURN_END_MS, () => this.#churn.isIdle);
    // A change that was proposed but not acknowledged may still take effect.
    await this.#until('', CHURN_END_MS, () => false);
    if (this.#churn instanceof DiskLosses) return this.#churn.judge();
    const voters = this.cluster.voters();
    return core.filter((member) => voters.includes(member));
  }

  /** Writes and reads through a client that knows only the core, until both succeed. */
  async #probe(endpoints: readonly string[], answered: { isDone: boolean }): Promise<void> {
    const { kv, process } = this.cluster.client('probe', endpoints);
    for (let i = 0; !answered.isDone; i++) {
      try {
        const put = { kind: 'put', key: utf8('probe'), value: utf8(`probe ${i}`) } as const;
        const success = [{ ...put, leaseId: NO_ID, withPrevious: false }];
        await kv.txn({ compare: [], success, failure: [] });
        await kv.get(utf8('probe'));
        answered.isDone = true;
      } catch (error) {
        if (!isStoreError(error)) throw error;
        await new Promise<void>((resolve) => void process.clock.after(100, resolve));
      }
    }
  }

  #isAgreed(core: readonly ObservedMember[]): boolean {
    const [first] = core;
    const index = first?.state?.applied().index;
    if (index !== this.cluster.raft.lastApplied) return false;
    return core.every(
      ({ state }) =>
        state?.applied().index === index && state.stateHash() === first?.state?.stateHash(),
    );
  }

  async #finalStates(): Promise<readonly ReadonlyMap<string, KeyState>[]> {
    const { members, truth } = this.cluster;
    for (;;) {
      const { revision } = truth;
      const running = members.filter(
        ({ state, injuries }) => !injuries.isDamaged && state?.revision() === revision,
      );
      const states = await Promise.all(running.map(storedBy));
      // A client's last request may be applied during the reads; if so, read again.
      if (truth.revision === revision) return states;
    }
  }

  #judge(finalStates: readonly ReadonlyMap<string, KeyState>[] | undefined): void {
    const { writes, reads } = this.#calls;
    const events = this.cluster.truth.events();
    const history = { writes, reads, events, finalStates: finalStates ?? [], isLockKey };
    for (const problem of judgeRevisionOrder(history).slice(0, 5)) {
      this.cluster.complaints.add('linearizable by revision', problem);
    }
  }

  #failure(): SeedFailure {
    const { complaints, trace } = this.cluster;
    const { violations } = complaints;
    const plan = this.#plan;
    return { violations, faults: plan.faults, healing: this.#healing, trace: trace.lines() };
  }

  report(marks: Readonly<Record<string, number>>): SeedReport {
    const { cluster, seed, swarm } = this;
    const { simulator, truth, raft } = cluster;
    const digest = `${cluster.digest >>> 0}.${truth.digest >>> 0}.${simulator.eventCount}`;
    return {
      seed,
      swarm,
      digest,
      marks,
      events: cluster.eventNumber,
      virtualMs: simulator.nowMs,
      faults: Object.fromEntries([...this.#plan.counts, ...this.#churn.counts].sort()),
      revisions: truth.revision - 1,
      elections: raft.elections,
      entries: raft.lastApplied,
      answered: this.#calls.answered,
      unknown: this.#calls.unknown,
      refused: this.#calls.refused,
      batches: this.#watchers.reduce((sum, { batches }) => sum + batches, 0),
      leasesExpired: cluster.leases.expired,
      snapshots: cluster.members.reduce((sum, { snapshots }) => sum + snapshots, 0),
      recoveryMs: this.#recoveryMs,
      violations: cluster.complaints.found,
      ...(!this.#isClean && { failure: this.#failure() }),
    };
  }
}

function swarmOf(seed: string): Swarm {
  return drawLeaseSwarm(seed) ?? drawCatchUpSwarm(seed) ?? drawHealSwarm(seed) ?? drawSwarm(seed);
}

function hasOneLeader(core: readonly ObservedMember[]): boolean {
  const statuses = core.map(({ node }) => node?.status());
  const [leader, ...others] = statuses.filter((status) => status?.role === 'leader');
  if (leader === undefined || others.length > 0) return false;
  return statuses.every((status) => status?.leaderId === leader.id);
}
