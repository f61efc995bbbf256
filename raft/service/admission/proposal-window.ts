/**
 * Limits the work that a member has proposed and not yet applied, as TCP's congestion window limits
 * bytes in flight. Heartbeats, reads and lease renewals share links, disk and apply with that work,
 * so its delay is their delay.
 *
 * The window times one proposal after another. It shrinks while they take longer than the target,
 * and grows while it is full and they do not. The target follows the delay without load, because a
 * slow disk or a distant quorum needs more in flight for the same rate.
 *
 * Proposals are applied in order, so an applied one also frees all before it. A timeout frees
 * nothing: that work may still occupy the cluster. If the whole window was lost, a probe gets
 * through.
 */

/** About 200 small writes. One write passes whatever its size. */
const SIZE_MIN = 512 * 1024;
const SIZE_AT_START = 1024 * 1024;
/** The default of `maxInflightBytes`: more would only wait for the followers. */
const SIZE_MAX = 8 * 1024 * 1024;
/** The target is this, plus twice the delay without load: a write may wait for an earlier sync. */
const QUEUEING_MS = 100;
/** The delay without load until it is measured: that of a quorum on another continent. */
const BASE_AT_START_MS = 100;
/** Even a light proposal may wait behind other members' load, so one sample counts for little. */
const BASE_STEP_MS = 10;
/** A full window lets one proposal pass after this long without any. */
const PROBE_INTERVAL_MS = 500;

interface Sample {
  readonly position: number;
  readonly sentMs: number;
  /** Nothing waited and little was in flight, so it shows the delay without load. */
  readonly isLight: boolean;
}

/** Positions count the cost of all proposals so far. Invariant: done <= sent. */
export class ProposalWindow {
  #size = SIZE_AT_START;
  #sent = 0;
  #done = 0;
  #lastSentMs = 0;
  #sample: Sample | undefined;
  #wasFull = false;
  #baseDelayMs = BASE_AT_START_MS;
  #delayMs = 0;

  /** How long the last timed proposal took until it was applied. */
  get delayMs(): number {
    return this.#delayMs;
  }

  /** The position up to which proposals are applied or lost. */
  get done(): number {
    return this.#done;
  }

  hasRoom(nowMs: number): boolean {
    return this.#sent - this.#done < this.#size || nowMs - this.#lastSentMs >= PROBE_INTERVAL_MS;
  }

  /** Counts a proposal, and returns its position. */
  send(cost: number, nowMs: number, hasWaited: boolean): number {
    const isLight = !hasWaited && this.#sent - this.#done < SIZE_MIN;
    this.#sent += cost;
    this.#lastSentMs = nowMs;
    this.#wasFull ||= hasWaited;
    this.#sample ??= { position: this.#sent, sentMs: nowMs, isLight };
    return this.#sent;
  }

  /** The proposal at `position` was applied. */
  applied(position: number, now: () => number): void {
    this.#done = Math.max(this.#done, position);
    const sample = this.#sample;
    if (sample === undefined || position < sample.position) return;
    this.#sample = undefined;
    // Otherwise it was lost, and the time since says nothing.
    if (position === sample.position) this.#resize(now() - sample.sentMs, sample.isLight);
  }

  /** Forgets what is in flight, and does not time it. */
  clear(): void {
    this.#done = this.#sent;
    this.#sample = undefined;
  }

  #resize(delayMs: number, isLight: boolean): void {
    this.#delayMs = delayMs;
    // Under load the base may only fall, or members would raise each other's targets in turn.
    this.#baseDelayMs = Math.min(this.#baseDelayMs + (isLight ? BASE_STEP_MS : 0), delayMs);
    const ratio = (QUEUEING_MS + 2 * this.#baseDelayMs) / delayMs;
    const factor = Math.max(0.5, Math.min(ratio, this.#wasFull ? 2 : 1));
    this.#size = Math.max(SIZE_MIN, Math.min(SIZE_MAX, this.#size * factor));
    this.#wasFull = false;
  }
}
