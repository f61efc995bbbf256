/**
 * Makes a failing run small: fewer kinds of faults, less time, fewer members, clients and
 * operations, then as few faults as possible, with round numbers. What is left is a schedule to
 * read, and to keep as a regression test.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { minimise } from '../../../base/async/delta-debugging';
import { FAILURES } from '../failure-report';
import { sayFault, type Fault } from '../faults/fault';
import { runSeed, type SeedReport } from '../run-seed';
import type { Schedule } from '../faults/schedule';
import type { Swarm } from '../faults/swarm';

/** A failing schedule and its report. */
interface Failing {
  readonly schedule: Schedule;
  readonly report: SeedReport;
}

/** The shrinker's budget of simulator runs. */
export interface ShrinkLimits {
  readonly runsMax: number;
}

/** Shrinks a seed and saves the schedule; undefined if the seed does not fail. */
export async function shrinkSeed(
  seed: string,
  say: (line: string) => void,
): Promise<Schedule | undefined> {
  const report = await runSeed(seed);
  const { failure, swarm } = report;
  const first = failure?.violations[0];
  if (failure === undefined || first === undefined) {
    say(`seed ${seed} does not fail`);
    return undefined;
  }
  const { faults, healing } = failure;
  const name = first.invariant.replaceAll(/\W+/g, '-');
  const why = `seed ${seed}: ${first.invariant}`;
  const schedule = await shrink({ name, why, seed, swarm, faults, healing }, say);
  if (schedule === undefined) {
    say('the fault schedule alone does not reproduce the failure: replay the seed instead');
    return undefined;
  }
  mkdirSync(FAILURES, { recursive: true });
  const path = join(FAILURES, `${seed}.schedule.json`);
  writeFileSync(path, `${JSON.stringify(schedule, undefined, 1)}\n`);
  say(`saved as ${relative(process.cwd(), path)}: to keep it, give it a name and a reason and`);
  say('move it to cluster-test/simulator/regressions');
  return schedule;
}

/** Makes a schedule smaller while it breaks the same invariant; undefined if it breaks none. */
export async function shrink(
  schedule: Schedule,
  say: (line: string) => void,
  limits: ShrinkLimits = { runsMax: 500 },
): Promise<Schedule | undefined> {
  const report = await runSeed(schedule.seed, { schedule });
  if (report.failure === undefined) return undefined;
  const shrinker = new Shrinker({ schedule, report }, say, limits);
  await shrinker.run();
  return shrinker.best;
}

class Shrinker {
  readonly #say: (line: string) => void;
  readonly #invariant: string;
  #failing: Failing;
  #runs: number;

  constructor(failing: Failing, say: (line: string) => void, { runsMax }: ShrinkLimits) {
    this.#failing = failing;
    this.#invariant = failing.report.failure?.violations[0]?.invariant ?? '';
    this.#say = say;
    this.#runs = runsMax;
  }

  get best(): Schedule {
    return this.#failing.schedule;
  }

  async run(): Promise<void> {
    this.#say(`violates: ${this.#invariant}; ${this.best.faults.length} faults`);
    for (let before = ''; before !== JSON.stringify(this.best) && this.#runs > 0;) {
      before = JSON.stringify(this.best);
      await this.#leaveOutKinds();
      await this.#shorten();
      await this.#simplify();
      await this.#leaveOutFaults();
      await this.#round();
    }
    const { swarm, faults } = this.best;
    this.#say(
      `smallest: ${swarm.size} members, ${swarm.clients} clients, ${swarm.safetyMs.toFixed(0)} ms`,
    );
    for (const fault of faults) this.#say(`  at ${fault.atMs} ms: ${sayFault(fault)}`);
  }

  /** Adopts the changed schedule if it violates the same invariant. */
  async #try(change: Partial<Schedule>, what: string): Promise<boolean> {
    if (this.#runs-- <= 0) return false;
    const schedule = { ...this.best, ...change };
    const report = await runSeed(schedule.seed, { schedule });
    if (report.failure?.violations[0]?.invariant !== this.#invariant) return false;
    this.#failing = { schedule, report };
    if (what !== '') this.#say(`  ${what}: ${schedule.faults.length} faults left`);
    return true;
  }

  #limit(change: Partial<Swarm>, what: string): Promise<boolean> {
    return this.#try({ swarm: { ...this.best.swarm, ...change } }, what);
  }

  async #leaveOutKinds(): Promise<void> {
    for (const kind of new Set(this.best.faults.map((fault) => fault.kind))) {
      const faults = this.best.faults.filter((fault) => fault.kind !== kind);
      await this.#try({ faults }, `without ${kind}`);
    }
  }

  /** Cuts the run off at the violation, then halves it while it still fails. */
  async #shorten(): Promise<void> {
    const atMs = this.#failing.report.failure?.violations[0]?.atMs ?? Infinity;
    const { safetyMs } = this.best.swarm;
    const faults = this.best.faults.filter((fault) => fault.atMs <= Math.min(atMs, safetyMs));
    if (faults.length < this.best.faults.length)
      await this.#try({ faults }, 'stop at the violation');
    if (atMs < safetyMs - 1) await this.#limit({ safetyMs: Math.ceil(atMs) + 1 }, 'shorter');
    for (;;) {
      const halfMs = Math.floor(this.best.swarm.safetyMs / 2);
      if (halfMs < 1 || !(await this.#limit({ safetyMs: halfMs }, 'half as long'))) return;
    }
  }

  async #simplify(): Promise<void> {
    const { swarm } = this.best;
    for (const size of [1, 3].filter((each) => each < swarm.size)) {
      const names = Array.from({ length: size }, (_, i) => `r${i + 1}`);
      const healing = { core: names, mute: [] };
      if (await this.#try({ swarm: { ...swarm, size }, healing }, `${size} members`)) break;
    }
    const allMembers = Array.from({ length: this.best.swarm.size }, (_, i) => `r${i + 1}`);
    if (this.best.healing.core.length < allMembers.length) {
      await this.#try({ healing: { core: allMembers, mute: [] } }, 'all healed');
    }
    for (const clients of [0, 1, 2].filter((each) => each < swarm.clients)) {
      if (await this.#limit({ clients }, `${clients} clients`)) break;
    }
    if (swarm.watchers > 0) await this.#limit({ watchers: 0 }, 'no watchers');
    if (swarm.keys > 1) await this.#limit({ keys: 1 }, 'one key');
    if (swarm.valueBytes > 10) await this.#limit({ valueBytes: 10 }, 'short values');
    if (swarm.thinkMs < 300) await this.#limit({ thinkMs: 300 }, 'fewer operations');
  }

  async #leaveOutFaults(): Promise<void> {
    await minimise(this.best.faults, (faults) => this.#try({ faults }, 'fewer'));
  }

  async #round(): Promise<void> {
    for (const unit of [100, 10, 1]) {
      const round = (ms: number): number => Math.max(unit, Math.round(ms / unit) * unit);
      const faults = this.best.faults.map((fault): Fault => {
        return { ...fault, atMs: round(fault.atMs), lastsMs: round(fault.lastsMs) };
      });
      const isRound = JSON.stringify(faults) === JSON.stringify(this.best.faults);
      if (isRound || (await this.#try({ faults }, `times in ${unit} ms`))) return;
    }
  }
}
