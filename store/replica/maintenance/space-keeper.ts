/**
 * The size of one member's state (S27): over its quota it raises the alarm that has all members
 * refuse what grows, and clears it when there is room. LevelDB returns the space of removed records
 * only when it happens to rewrite their files, so this has it do that when it is worth it.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { mark } from '../../../base/mark';
import { hasAlarm } from '../../alarm';
import type { Revision } from '../../kv';
import type { StateUpkeep } from '../../state';
import type { AlarmKeeper } from './alarm-keeper';

/** What of a state it needs. */
export interface SizedState {
  sizeBytes(): Promise<number>;
  readonly upkeep: Pick<StateUpkeep, 'compactDone' | 'reclaim'>;
}

/** What a keeper is made of. */
export interface SpaceKeeperOptions {
  readonly memberId: string;
  readonly state: SizedState;
  readonly clock: Clock;
  readonly alarms: AlarmKeeper;
  readonly quotaBytes: number;
  /** Told of what the engine says: the process must end (R95). */
  readonly fail: (error: unknown) => void;
}

const INTERVAL_MS = 1_000;
/** The alarm is over below this part of the quota, so that it does not come and go. */
const ROOM = 0.9;
/** Rewriting everything is worth it when the state has grown by half, and is not small. */
const GROWTH = 1.5;
const RECLAIM_BYTES_MIN = 64 * 1024 * 1024;
/** Over the quota it is tried again: a snapshot may have kept what could not be returned. */
const RECLAIM_AGAIN_MS = 60_000;

/** Looks at the size every second. */
export class SpaceKeeper {
  readonly #options: SpaceKeeperOptions;
  #cancel: Cancel | undefined;
  #isStopped = false;
  /** Undefined before the first look. */
  #bytesAfterReclaim: number | undefined;
  #compactDone: Revision;
  #reclaimedMs: number;

  constructor(options: SpaceKeeperOptions) {
    this.#options = options;
    this.#compactDone = options.state.upkeep.compactDone();
    this.#reclaimedMs = options.clock.monotonicMs();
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
    const { memberId, state, alarms, quotaBytes } = this.#options;
    const isUp = hasAlarm(alarms.alarms, 'noSpace', memberId);
    const limit = isUp ? quotaBytes * ROOM : quotaBytes;
    let bytes = await state.sizeBytes();
    this.#bytesAfterReclaim = Math.min(this.#bytesAfterReclaim ?? bytes, bytes);
    if (this.#isReclaimDue(bytes, bytes > limit)) {
      await this.#reclaim();
      bytes = await state.sizeBytes();
      this.#bytesAfterReclaim = bytes;
    }
    if (this.#isStopped) return;
    if (isUp && bytes <= limit) mark('quota raised and cleared');
    alarms.set({ kind: 'noSpace', memberId }, bytes > limit);
  }

  #isReclaimDue(bytes: number, isOver: boolean): boolean {
    const { state, clock } = this.#options;
    const isCompacted = state.upkeep.compactDone() > this.#compactDone;
    if (isOver) {
      return isCompacted || clock.monotonicMs() - this.#reclaimedMs >= RECLAIM_AGAIN_MS;
    }
    const worthBytes = Math.max(RECLAIM_BYTES_MIN, GROWTH * (this.#bytesAfterReclaim ?? 0));
    return isCompacted && bytes >= worthBytes;
  }

  async #reclaim(): Promise<void> {
    const { state, clock } = this.#options;
    this.#compactDone = state.upkeep.compactDone();
    await state.upkeep.reclaim();
    this.#reclaimedMs = clock.monotonicMs();
  }
}
