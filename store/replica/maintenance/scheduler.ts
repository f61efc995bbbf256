/**
 * Runs a store's maintenance by the table in `schedule.ts` (S65). Steps of different jobs overlap
 * unless the table excludes that, so none waits behind a merge or a scrub of several minutes.
 *
 *   idle ──due──> delayed ──timer──> ready ──nothing to wait for──> running ──> idle
 */
import { hasCode } from '../../../base/error';
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { storeError } from '../../errors';
import { SCHEDULE, type JobName, type JobRule } from './schedule';
import type { WorkBudget } from './work-budget';

/** What a step gets from the scheduler. */
export interface StepControl {
  /** Aborted at a stop. */
  readonly signal: AbortSignal;
  /**
   * Throttles the step. With the `bytes` that it has read since its last pause, it also yields to
   * clients (S77). Fails with `STORE_STOPPED` once `signal` is aborted.
   */
  readonly pause: (ms: number, bytes?: number) => Promise<void>;
}

/** Background work. It knows nothing of other jobs, and has no timer. */
export interface Job {
  /** Always, by default. It is asked after every batch, so it must be cheap. */
  isDue?(): boolean;
  /** A step that returns a promise lasts until that settles. */
  step(control: StepControl): unknown;
}

/** Some of a store's jobs. */
export type Jobs = Partial<Record<JobName, Job>>;

export interface SchedulerOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Without it, no step yields to clients. */
  readonly budget?: WorkBudget;
  /** Multiplies the table's delays. */
  readonly delayFactor?: number;
  /** Whether the state is known to be corrupt. */
  readonly isDamaged?: () => boolean;
  /** Gets the error of a step, whose job is over. Any but corruption ends the process (R95). */
  readonly fail: (error: unknown) => void;
}

type Phase =
  | { readonly kind: 'idle' | 'ready' | 'failed' }
  | { readonly kind: 'delayed'; readonly cancel: Cancel }
  | { readonly kind: 'running'; readonly abort: AbortController };

interface Slot {
  readonly rule: JobRule;
  job: Job | undefined;
  phase: Phase;
  /** The rule's field with the delay before the next step. */
  next: 'firstMs' | 'delayMs' | 'retryMs';
}

/** Starts the steps of its jobs until it is stopped. */
export class MaintenanceScheduler {
  readonly #options: SchedulerOptions;
  readonly #slots = new Map<string, Slot>();
  #isStopped = false;

  constructor(options: SchedulerOptions) {
    this.#options = options;
    for (const [name, rule] of Object.entries(SCHEDULE)) {
      this.#slots.set(name, { rule, job: undefined, phase: { kind: 'idle' }, next: 'firstMs' });
    }
  }

  /** A job replaces an earlier one of its name. */
  add(jobs: Jobs): void {
    for (const [name, slot] of this.#slots) slot.job = jobs[name as JobName] ?? slot.job;
    this.wake();
  }

  /** Starts what is due. Call it when the state changes or is replaced. */
  wake(): void {
    for (const slot of this.#slots.values()) {
      const { job, rule } = slot;
      if (job === undefined || this.#isStopped) continue;
      if (slot.phase.kind === 'idle' && job.isDue?.() !== false) this.#delay(slot);
      if (slot.phase.kind !== 'ready') continue;
      if (rule.runsWhenDamaged !== true && this.#options.isDamaged?.() === true) continue;
      if (rule.waitsFor?.some((name) => this.#slots.get(name)?.phase.kind === 'running')) continue;
      void this.#run(slot, job);
    }
  }

  /** Does not wait for running steps, and ignores their errors, which closing the engine causes. */
  stop(): void {
    this.#isStopped = true;
    for (const { phase } of this.#slots.values()) {
      if (phase.kind === 'delayed') phase.cancel();
      if (phase.kind === 'running') phase.abort.abort();
    }
  }

  #delay(slot: Slot): void {
    const { clock, random, delayFactor = 1 } = this.#options;
    const { delayMs, jitter } = slot.rule;
    const leastMs = delayFactor * (slot.rule[slot.next] ?? delayMs);
    const ms = leastMs * (jitter ? 1 + jitter * random.unit() : 1);
    const onTimer = (): void => {
      slot.phase = { kind: 'ready' };
      this.wake();
    };
    slot.phase = ms > 0 ? { kind: 'delayed', cancel: clock.after(ms, onTimer) } : { kind: 'ready' };
  }

  async #run(slot: Slot, job: Job): Promise<void> {
    const { clock, budget, fail } = this.#options;
    const phase: Phase = { kind: 'running', abort: new AbortController() };
    const { signal } = phase.abort;
    let workStartMs = clock.monotonicMs();
    const pause = async (ownMs: number, bytes = 0): Promise<void> => {
      const ms = Math.max(ownMs, budget?.pauseMsAfter(workStartMs, bytes) ?? 0);
      if (ms > 0) await delay(clock, ms, signal);
      workStartMs = clock.monotonicMs();
      if (signal.aborted) throw storeError('STORE_STOPPED', 'Maintenance aborted');
    };
    slot.phase = phase;
    try {
      await job.step({ signal, pause });
      slot.next = 'delayMs';
    } catch (error) {
      if (this.#isStopped) return;
      if (slot.rule.retryMs === undefined || !hasCode(error, 'STORE_STOPPED')) {
        slot.phase = { kind: 'failed' };
        fail(error);
        return;
      }
      slot.next = 'retryMs';
    }
    slot.phase = { kind: 'idle' };
    this.wake();
  }
}
