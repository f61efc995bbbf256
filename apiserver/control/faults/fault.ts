/** An installed fault: its rules, its counts and the requests that it holds. */
import { Condition } from '../../../base/async/condition';
import type { Clock } from '../../../base/ports/clock';
import type { Matcher } from '../match';
import type { RequestSubject } from '../inspection/contract';
import { chaosRules } from './chaos';
import { Rule } from './rule';
import type { FaultSpec } from './spec';

/** A request that waits to be released. */
export interface HeldRequest extends RequestSubject {
  /** Unique within its fault. */
  readonly id: number;
}

/** A fault as the routes report it. */
export interface FaultStatus {
  readonly id: string;
  readonly spec: FaultSpec;
  readonly fired: number;
  /** How often each action fired. Only `chaos` has several. */
  readonly firedByAction: Readonly<Record<string, number>>;
  /** Oldest first. */
  readonly held: readonly HeldRequest[];
}

export interface FaultOptions {
  readonly id: string;
  readonly spec: FaultSpec;
  readonly matcher: Matcher;
  /** For `stale-read`: the store's revision when the fault was added. */
  readonly revision: number;
}

/** The state of one fault. */
export class Fault {
  readonly id: string;
  readonly spec: FaultSpec;
  readonly matcher: Matcher;
  readonly revision: number;
  readonly rules: readonly Rule[];
  /** Notified when the fault fires, holds, releases or is removed. */
  readonly changed = new Condition();
  /** For `unreachable`: the monotonic time at which the outage ends. */
  outageEndMs = -Infinity;
  readonly #held = new Map<number, HeldRequest>();
  #lastHeldId = 0;
  #isRemoved = false;

  constructor({ id, spec, matcher, revision }: FaultOptions) {
    this.id = id;
    this.spec = spec;
    this.matcher = matcher;
    this.revision = revision;
    this.rules = (spec.action === 'chaos' ? chaosRules(spec) : [spec]).map(
      (each) => new Rule(each),
    );
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Counts a matching request for one of its rules, and returns whether that fires. */
  fires(rule: Rule): boolean {
    if (this.#isRemoved || !rule.draw()) return false;
    this.changed.notify();
    return true;
  }

  /** Resolves when the request is released or the signal aborts. */
  async hold(subject: RequestSubject, signal: AbortSignal): Promise<void> {
    const id = ++this.#lastHeldId;
    this.#held.set(id, { id, ...subject });
    this.changed.notify();
    await this.changed.until(() => !this.#held.has(id), signal);
    this.#held.delete(id);
  }

  /** Releases one held request, or all of them. Returns how many that were. */
  release(id?: number): number {
    const before = this.#held.size;
    if (id === undefined) this.#held.clear();
    else this.#held.delete(id);
    this.changed.notify();
    return before - this.#held.size;
  }

  /** Waits for `ms`, or indefinitely. Returns false if removal or the signal cut that short. */
  async sleep(clock: Clock, ms: number | undefined, signal: AbortSignal): Promise<boolean> {
    const timeout = ms === undefined ? undefined : { clock, ms };
    await this.changed.until(() => this.#isRemoved, signal, timeout);
    return !this.#isRemoved && !signal.aborted;
  }

  /** Ends all its effects. */
  remove(): void {
    this.#isRemoved = true;
    this.outageEndMs = -Infinity;
    this.release();
  }

  status(): FaultStatus {
    const firedByAction: Record<string, number> = {};
    for (const { spec, fired } of this.rules) {
      firedByAction[spec.action] = (firedByAction[spec.action] ?? 0) + fired;
    }
    const fired = this.rules.reduce((sum, rule) => sum + rule.fired, 0);
    return { id: this.id, spec: this.spec, fired, firedByAction, held: [...this.#held.values()] };
  }
}
