/** An installed fault: its rules, its counts and the requests that it holds. */
import { Condition } from '../async/condition';
import type { Clock } from '../ports/clock';
import type { FaultGoal, FaultReport } from './handle';
import { Rule, type Scheduled } from './schedule';

/** Every request is compared with every fault, and spent faults stay for their counts. */
export const FAULTS_MAX = 1000;
export const TOO_MANY_FAULTS = `at most ${FAULTS_MAX} faults can be installed: remove some first`;

/** Below the 5 s test timeout of jest and vitest, so that our message is the one shown. */
export const WAIT_TIMEOUT_MS = 4000;

/** Why a call on a fault has failed. */
export interface FaultProblem {
  readonly kind: 'invalid' | 'missing' | 'stopping' | 'timeout';
  readonly message: string;
}

/** The state of one fault. `Subject` describes a request. */
export class InstalledFault<Spec extends Scheduled, RuleSpec extends Scheduled, Subject> {
  readonly id: string;
  readonly spec: Spec;
  readonly rules: readonly Rule<RuleSpec>[];
  /** Notified when the fault fires, holds, releases or is removed. */
  readonly #changed = new Condition();
  readonly #held = new Map<number, Subject & { readonly id: number }>();
  #lastHeldId = 0;
  #isRemoved = false;

  constructor(id: string, spec: Spec, rules: readonly RuleSpec[]) {
    this.id = id;
    this.spec = spec;
    this.rules = rules.map((each) => new Rule(each));
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Counts a matching request for one of its rules, and returns whether that fires. */
  fires(rule: Rule<RuleSpec>): boolean {
    if (this.#isRemoved || !rule.draw()) return false;
    this.#changed.notify();
    return true;
  }

  /** Resolves when the request is released or the signal aborts. */
  async hold(subject: Subject, signal: AbortSignal): Promise<void> {
    const id = ++this.#lastHeldId;
    this.#held.set(id, { id, ...subject });
    this.#changed.notify();
    await this.#changed.until(() => !this.#held.has(id), signal);
    this.#held.delete(id);
  }

  /** Releases one held request, or all of them. Returns how many that were. */
  release(id?: number): number | FaultProblem {
    const before = this.#held.size;
    if (id === undefined) this.#held.clear();
    else this.#held.delete(id);
    this.#changed.notify();
    if (id === undefined || this.#held.size < before) {
      return this.#whyNoHold() ?? before - this.#held.size;
    }
    const message = `fault "${this.id}" does not hold request ${id}`;
    return this.#whyNoHold() ?? { kind: 'missing', message };
  }

  /** Waits for `ms`, or indefinitely. Returns false if removal or the signal cut that short. */
  async sleep(clock: Clock, ms: number | undefined, signal: AbortSignal): Promise<boolean> {
    const timeout = ms === undefined ? undefined : { clock, ms };
    await this.#changed.until(() => this.#isRemoved, signal, timeout);
    return !this.#isRemoved && !signal.aborted;
  }

  /** Waits until it has fired and holds as much as the goal asks, or says why it has not. */
  async reach(
    { fired = 0, held = 0, timeoutMs: ms = WAIT_TIMEOUT_MS }: FaultGoal,
    clock: Clock,
    signal: AbortSignal,
  ): Promise<FaultProblem | undefined> {
    if (held > 0 && this.#whyNoHold() !== undefined) return this.#whyNoHold();
    const isReached = (): boolean => this.#fired >= fired && this.#held.size >= held;
    await this.#changed.until(() => this.#isRemoved || isReached(), signal, { clock, ms });
    if (isReached()) return undefined;
    if (signal.aborted) return { kind: 'stopping', message: 'the server is stopping' };
    if (this.#isRemoved) {
      return { kind: 'missing', message: `fault "${this.id}" was removed during the wait` };
    }
    const progress =
      this.#fired < fired
        ? `has fired ${this.#fired} of ${fired} times`
        : `holds ${this.#held.size} of ${held} requests`;
    const message = `after ${ms} ms, fault ${this.id} ${progress}: ${JSON.stringify(this.spec)}`;
    return { kind: 'timeout', message };
  }

  /** Ends all its effects. */
  remove(): void {
    this.#isRemoved = true;
    this.#held.clear();
    this.#changed.notify();
  }

  status(): FaultReport<Spec, Subject & { readonly id: number }> {
    return { id: this.id, spec: this.spec, fired: this.#fired, held: [...this.#held.values()] };
  }

  get #fired(): number {
    return this.rules.reduce((sum, rule) => sum + rule.fired, 0);
  }

  #whyNoHold(): FaultProblem | undefined {
    const { action } = this.spec;
    if (action === 'hold' || action === 'commit-then-hold') return undefined;
    const message = `fault "${this.id}" holds no requests: its action is "${action}", not "hold"`;
    return { kind: 'invalid', message };
  }
}
