/**
 * Enforces one member's quota (S27). Over the quota it raises the alarm that makes all members
 * reject growth, and clears it when there is room. LevelDB frees the space of removed records only
 * when it rewrites their files, so this triggers a rewrite when it is worthwhile.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { mark } from '../../../base/mark';
import { hasAlarm } from '../../alarm';
import type { Revision } from '../../kv';
import type { StateUpkeep } from '../../state';
import type { AlarmKeeper } from './alarm-keeper';

/** The part of a state that quota enforcement uses. */
export interface SizedState {
  sizeBytes(): Promise<number>;
  readonly upkeep: Pick<StateUpkeep, 'compactDone' | 'reclaim' | 'rewrite'>;
}

/** The quota and dependencies of a {@link SpaceKeeper}. */
export interface SpaceKeeperOptions {
  readonly memberId: string;
  readonly state: SizedState;
  readonly clock: Clock;
  readonly alarms: AlarmKeeper;
  readonly quotaBytes: number;
  /** Called with an engine error, which must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

const INTERVAL_MS = 1_000;
/** The alarm clears below this share of the quota, so that it does not flap. */
const ROOM = 0.9;
/** Rewriting everything is worth it when the state has grown by half, and is not small. */
const GROWTH = 1.5;
const RECLAIM_BYTES_MIN = 64 * 1024 * 1024;
/**
 * A state that stays over the quota is rewritten in full, since a reader may have pinned what was
 * deleted: soon after a compaction, and then at the longer interval.
 */
const REWRITE_SOON_MS = 2_000;
const REWRITE_AGAIN_MS = 60_000;
/** A rewrite also waits this many times as long as the last pass took, for large states. */
const REST_FACTOR = 3;

type Pass = 'reclaim' | 'rewrite';

/** Checks the state's size every second. */
export class SpaceKeeper {
  readonly #options: SpaceKeeperOptions;
  #cancel: Cancel | undefined;
  #isStopped = false;
  /** Undefined before the first check. */
  #bytesAfterReclaim: number | undefined;
  #compactDone: Revision;
  #rewriteAtMs: number;

  constructor(options: SpaceKeeperOptions) {
    this.#options = options;
    this.#compactDone = options.state.upkeep.compactDone();
    this.#rewriteAtMs = options.clock.monotonicMs() + REWRITE_SOON_MS;
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #schedule(): void {
    if (this.#isStopped) return;
    this.#cancel = this.#options.clock.after(INTERVAL_MS, () => {
      this.#look().then(
        () => this.#schedule(),
        (error: unknown) => {
          if (!this.#isStopped) this.#options.fail(error);
        },
      );
    });
  }

  async #look(): Promise<void> {
    const { memberId, state, clock, alarms, quotaBytes } = this.#options;
    const alarm = { kind: 'noSpace', memberId } as const;
    const isUp = hasAlarm(alarms.alarms, 'noSpace', memberId);
    const limit = isUp ? quotaBytes * ROOM : quotaBytes;
    let bytes = await state.sizeBytes();
    this.#bytesAfterReclaim = Math.min(this.#bytesAfterReclaim ?? bytes, bytes);
    const isOver = bytes > limit;
    const pass = this.#duePass(bytes, { isOver, isUp });
    if (pass !== undefined) {
      // A short pass can make the alarm unnecessary. During a long one the state must not grow.
      if (isOver) this.#cancel = clock.after(INTERVAL_MS, () => alarms.set(alarm, true));
      await this.#run(pass);
      this.#cancel?.();
      bytes = await state.sizeBytes();
      this.#bytesAfterReclaim = bytes;
    }
    if (this.#isStopped) return;
    if (isUp && bytes <= limit) mark('quota raised and cleared');
    alarms.set(alarm, bytes > limit);
  }

  #duePass(bytes: number, { isOver, isUp }: { isOver: boolean; isUp: boolean }): Pass | undefined {
    const { state, clock } = this.#options;
    const isCompacted = state.upkeep.compactDone() > this.#compactDone;
    const worthBytes = Math.max(RECLAIM_BYTES_MIN, GROWTH * (this.#bytesAfterReclaim ?? 0));
    if (isCompacted && (isOver || bytes >= worthBytes)) return 'reclaim';
    if (!isOver || clock.monotonicMs() < this.#rewriteAtMs) return undefined;
    return isUp ? 'rewrite' : 'reclaim';
  }

  async #run(pass: Pass): Promise<void> {
    const { state, clock } = this.#options;
    const startMs = clock.monotonicMs();
    this.#compactDone = state.upkeep.compactDone();
    await state.upkeep[pass]();
    const endMs = clock.monotonicMs();
    const waitMs = pass === 'reclaim' ? REWRITE_SOON_MS : REWRITE_AGAIN_MS;
    this.#rewriteAtMs = endMs + Math.max(waitMs, REST_FACTOR * (endMs - startMs));
  }
}
