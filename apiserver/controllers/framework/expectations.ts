/**
 * The writes that a lister does not show yet (k8s: ControllerExpectations). A controller that
 * counted Pods in a cache without its own creations would create them twice. Here the write waits,
 * so controllers need no bookkeeping.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';

/** How long writes may wait without any of them arriving, before the watch counts as stuck. */
const PROGRESS_CHECK_MS = 5_000;

interface Expectation {
  readonly isMet: () => boolean;
  readonly resolve: () => void;
}

/** The waiting writes of one informer. */
export class Expectations {
  readonly #realClock: Clock;
  readonly #relist: () => Promise<void>;
  readonly #byKey = new Map<string, readonly Expectation[]>();
  #cancelTimer: Cancel | undefined;
  #hasProgressed = false;

  /** `relist` resolves once the lister shows everything that was written before the call. */
  constructor(realClock: Clock, relist: () => Promise<void>) {
    this.#realClock = realClock;
    this.#relist = relist;
  }

  /** Resolves once `isMet` holds, which is checked whenever the key's object changes. */
  wait(key: string, isMet: () => boolean): Promise<void> {
    if (isMet()) return Promise.resolve();
    this.#cancelTimer ??= this.#realClock.after(PROGRESS_CHECK_MS, () => this.#checkProgress());
    return new Promise((resolve) => {
      this.#byKey.set(key, [...(this.#byKey.get(key) ?? []), { isMet, resolve }]);
    });
  }

  /** Ends the waits that a change of this key has satisfied. */
  check(key: string): void {
    this.#release(key, ({ isMet }) => isMet());
  }

  /** Call it before a list. The result ends the waits that had begun by then. */
  beforeList(): () => void {
    const covered = new Set([...this.#byKey.values()].flat());
    return () => {
      for (const key of [...this.#byKey.keys()]) {
        this.#release(key, (each) => covered.has(each) || each.isMet());
      }
    };
  }

  /** Ends all waits. */
  close(): void {
    this.#cancelTimer?.();
    this.beforeList()();
  }

  #release(key: string, isOver: (expectation: Expectation) => boolean): void {
    const waiting = this.#byKey.get(key);
    if (waiting === undefined) return;
    const left: Expectation[] = [];
    for (const each of waiting) {
      if (isOver(each)) each.resolve();
      else left.push(each);
    }
    this.#hasProgressed ||= left.length < waiting.length;
    if (left.length === 0) this.#byKey.delete(key);
    else this.#byKey.set(key, left);
  }

  #checkProgress(): void {
    this.#cancelTimer = undefined;
    if (this.#byKey.size === 0) return;
    // Cannot reject, and the list ends the waits.
    if (!this.#hasProgressed) void this.#relist();
    this.#hasProgressed = false;
    this.#cancelTimer = this.#realClock.after(PROGRESS_CHECK_MS, () => this.#checkProgress());
  }
}
