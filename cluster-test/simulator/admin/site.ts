/** The machines, volumes and addresses of a run, and its record. */
import type { Network } from '../../../base/ports/network';
import type { Random } from '../../../base/ports/random';
import { SimNetwork, Simulator, type SimProcess } from '../../../base/test-support/simulator';
import type { JudgedBackup } from '../../../backup/read/own-backups';
import type { MemberAddress } from '../../../store/membership';
import type { Replica } from '../../../store/replica';
import { Complaints, digestOf } from '../../fault-injection/check/complaints';
import { Trace } from '../observers/trace';
import type { AdminPlan, ClusterSettings } from './plan';
import type { Volume } from './volume';

const POLL_MS = 250;

export interface Backup extends JudgedBackup {
  readonly name: string;
  readonly revision: number;
  /** Only the checks know the source. */
  readonly source: Volume;
}

/** What a process and the checks need of a `Machine`. */
export interface MachineView {
  readonly site: Site;
  readonly name: string;
  readonly settings: ClusterSettings;
  readonly listed: MemberAddress;
  readonly mounted: Volume;
  readonly running: ProcessView | undefined;
  readonly isExisting: boolean;
  backups: Backup[];
  reach(address: string): MachineView | undefined;
  networkOf(running: ProcessView): Network;
  step(name: string): Promise<void> | undefined;
  crash(): void;
  stop(): void;
}

/** What the checks need of a `MemberProcess`. */
export interface ProcessView {
  readonly machine: MachineView;
  readonly process: SimProcess;
  readonly volume: Volume;
  readonly replica: Replica | undefined;
  readonly hasReportedFounding: boolean;
}

/** What the parts of a run share. */
export class Site {
  readonly plan: AdminPlan;
  readonly simulator: Simulator;
  readonly network: SimNetwork;
  readonly random: Random;
  readonly trace: Trace;
  readonly complaints = new Complaints(() => this.#now());
  readonly counts = new Map<string, number>();
  readonly machines: MachineView[] = [];
  readonly volumes: Volume[] = [];
  /** Where each address leads, unless a machine has a route of its own. */
  readonly routes = new Map<string, MachineView>();
  /** For each key, the volume whose member was asked to write it. */
  readonly origins = new Map<string, Volume>();
  /** For each acknowledged key, the revision that its client was told. */
  readonly revisions = new Map<string, number>();
  /** Without it, nothing crashes and no link is cut. */
  hasFaults = true;
  /** Only then may a member stop because its log has diverged. */
  hasTwoHistories = false;
  eventNumber = 0;
  digest = 0;

  constructor(seed: string, plan: AdminPlan) {
    this.plan = plan;
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
    this.random = this.simulator.random.fork('site');
    this.trace = new Trace([]);
  }

  note(text: string): void {
    this.digest = digestOf(text, this.digest);
    this.trace.add(this.#now(), '', text);
  }

  /** Notes a kind of event that a test can require. */
  count(kind: string, subject = ''): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    this.note(`FAULT ${kind} ${subject}`);
  }

  chance(probability: number): boolean {
    return this.random.unit() < probability;
  }

  /** Lets a task run on. Its rejection is a bug. */
  spawn(task: Promise<unknown>): void {
    task.catch((error: unknown) => this.stray(error));
  }

  stray(error: unknown): void {
    const stack = error instanceof Error ? error.stack?.split('\n').slice(1, 5) : undefined;
    this.complaints.add('no unhandled rejection', { error: String(error), stack });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.simulator.schedule(ms, resolve));
  }

  /** Resolves with false if `condition` has not held within the time. */
  async until(withinMs: number, condition: () => boolean | Promise<boolean>): Promise<boolean> {
    const endMs = this.simulator.nowMs + withinMs;
    while (!(await condition())) {
      if (this.simulator.nowMs >= endMs) return false;
      await this.sleep(POLL_MS);
    }
    return true;
  }

  #now(): { readonly event: number; readonly atMs: number } {
    return { event: this.eventNumber, atMs: this.simulator.nowMs };
  }
}
