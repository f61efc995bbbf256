/**
 * Leaves a leader idle for up to half of the time, so that a slow member gains on it (R112). The
 * members' admission sees the longer delay, and lets fewer writes in (R110). A cluster that is busy
 * for less than half of the time never pauses.
 */
import { assert } from '../../base/assert';

/** A pause begins once the leader has been busy for this much longer than idle. */
const WORK_MS = 100;
/** No pause lasts longer, even if the writes before it are still not applied. */
const PAUSE_MS_MAX = 400;

/** Whether new writes must wait now. */
export class WritePause {
  #owedMs = 0;
  #pausedMs: number | undefined;

  get isOn(): boolean {
    return this.#pausedMs !== undefined;
  }

  /** Counts `ms`, in which the leader had unapplied entries at some time, or at none. */
  pass(ms: number, isBusy: boolean): void {
    assert((this.#pausedMs ?? 0) < PAUSE_MS_MAX, 'a pause ends at its limit');
    this.#owedMs = isBusy
      ? this.#owedMs + ms
      : Math.max(Math.min(0, this.#owedMs), this.#owedMs - ms);
    if (this.#pausedMs === undefined) {
      if (this.#owedMs >= WORK_MS) this.#pausedMs = 0;
      return;
    }
    this.#pausedMs += ms;
    if (this.#owedMs === 0) this.end();
    else if (this.#pausedMs >= PAUSE_MS_MAX) {
      // Other work keeps the leader busy, and writes still get half of the time.
      this.#owedMs = WORK_MS - this.#pausedMs;
      this.#pausedMs = undefined;
    }
  }

  end(): void {
    this.#owedMs = 0;
    this.#pausedMs = undefined;
  }
}
