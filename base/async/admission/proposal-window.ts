/**
 * Limits the work that has been proposed and not yet applied, as TCP's congestion window limits
 * bytes in flight. Heartbeats, reads and lease renewals share links, disk and apply with that work,
 * so its delay is their delay.
 *
 * The window times one proposal after another. It shrinks while they take longer than the target,
 * and grows while it is full and they do not. If even the smallest window misses the target, the
 * cause is a slow disk or a distant quorum, which needs more in flight, so the target rises.
 *
 * Proposals are applied in order, so an applied one also frees all before it. A timeout frees
 * nothing: that work may still occupy the cluster. If a whole window was lost, a probe gets by.
 */

/** About 200 small writes. One write passes whatever its size. */
const SIZE_MIN = 512 * 1024;
const SIZE_AT_START = 2 * 1024 * 1024;
/** The default of `maxInflightBytes`: more would only wait for the followers. */
const SIZE_MAX = 8 * 1024 * 1024;
const TARGET_MS_MIN = 300;
/** Members that share a bottleneck can raise each other's targets, but not beyond this. */
const TARGET_MS_MAX = 2_000;
/** The target as a multiple of the base delay: a write may wait for an earlier sync. */
const TARGET_FACTOR = 2;
/** This many late samples in a row at the smallest size give a new base delay. */
const BASE_SAMPLES = 3;
/** A full window lets one proposal pass after this long without any. */
const PROBE_INTERVAL_MS = 500;

/** Positions count the cost of all proposals so far. Invariant: done <= sent. */
export class ProposalWindow {
  #size = SIZE_AT_START;
  #sent = 0;
  #done = 0;
  #lastSentMs = 0;
  #sample: { readonly position: number; readonly sentMs: number } | undefined;
  #wasFull = false;
  /** The delay that a smaller window would not reduce. */
  #baseDelayMs = 0;
  readonly #lateAtMinimum: number[] = [];
  #lastDelayMs = 0;
  #delayMs = 0;

  /** How long a proposal takes: the shorter of the last two samples, which ignores a stall. */
  get delayMs(): number {
    return this.#delayMs;
  }

  /** The position up to which proposals are applied or lost. */
  get done(): number {
    return this.#done;
  }

  /** Whether a proposal is being timed that may still be applied as promptly as the last ones. */
  isBusy(nowMs: number): boolean {
    return this.#sample !== undefined && nowMs - this.#sample.sentMs < this.#delayMs;
  }

  hasRoom(nowMs: number): boolean {
    return this.#sent - this.#done < this.#size || nowMs - this.#lastSentMs >= PROBE_INTERVAL_MS;
  }

  /** Counts a proposal, and returns its position. */
  send(cost: number, nowMs: number, hasWaited: boolean): number {
    this.#sent += cost;
    this.#lastSentMs = nowMs;
    this.#wasFull ||= hasWaited;
    this.#sample ??= { position: this.#sent, sentMs: nowMs };
    return this.#sent;
  }

  /** The proposal at `position` was applied. */
  applied(position: number, now: () => number): void {
    this.#done = Math.max(this.#done, position);
    const sample = this.#sample;
    if (sample === undefined || position < sample.position) return;
    this.#sample = undefined;
    // Otherwise it was lost, and the time since says nothing.
    if (position === sample.position) this.#resize(now() - sample.sentMs);
  }

  /** Forgets what is in flight, and does not time it. */
  clear(): void {
    this.#done = this.#sent;
    this.#sample = undefined;
  }

  get #targetMs(): number {
    return Math.min(TARGET_MS_MAX, Math.max(TARGET_MS_MIN, TARGET_FACTOR * this.#baseDelayMs));
  }

  #resize(delayMs: number): void {
    this.#delayMs = Math.min(delayMs, this.#lastDelayMs);
    this.#lastDelayMs = delayMs;
    this.#baseDelayMs = Math.min(this.#baseDelayMs, delayMs);
    if (this.#size > SIZE_MIN || delayMs <= this.#targetMs) this.#lateAtMinimum.length = 0;
    else if (this.#lateAtMinimum.push(delayMs) === BASE_SAMPLES) {
      this.#baseDelayMs = Math.min(...this.#lateAtMinimum.splice(0));
    }
    // The root damps it: the next sample still waits behind what the old size has let in.
    const ratio = Math.sqrt(this.#targetMs / delayMs);
    const factor = Math.max(0.5, Math.min(ratio, this.#wasFull ? 4 : 1));
    this.#size = Math.max(SIZE_MIN, Math.min(SIZE_MAX, this.#size * factor));
    this.#wasFull = false;
  }
}
