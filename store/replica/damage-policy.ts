/**
 * Decides what a member does about corruption in its state, whichever part has found it (S7).
 *
 *   a request, a job, a watch, a flush, the engine ──report──► sole voter? ─yes─► alarm
 *                                                                   └────────no─► rebuild
 *
 * A member with peers records the damage and ends, and its next start takes a peer's state. A sole
 * voter has the only copy, so it raises its alarm, stops its chores, and serves what it can read.
 * An apply that fails ends either one, since no entry may be skipped (S2).
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { hasAlarm } from '../alarm';
import { isCorruption, type StoreError } from '../errors';
import type { Configuration, StateStore } from '../state';

/** See the file's comment. */
export type DamageReaction = 'alarm' | 'rebuild';

/** A failing disk may also hang, and the member must not serve corrupt data while it waits. */
const RECORD_TIMEOUT_MS = 1_000;

/** The reaction of a member. Without `memberId`, a state with one voter counts as that voter's. */
export function reactionToDamage(
  { voters, votersOutgoing }: Configuration,
  memberId: string | undefined,
): DamageReaction {
  const isOnlyVoter = voters.length === 1 && (memberId === undefined || voters[0] === memberId);
  return isOnlyVoter && votersOutgoing.length === 0 ? 'alarm' : 'rebuild';
}

/** The state and member that a {@link DamagePolicy} decides for. */
export interface DamagePolicyOptions {
  readonly state: { readonly current: StateStore };
  readonly memberId: string | undefined;
  /** Without it, the member waits for the record however long that takes. */
  readonly clock: Clock | undefined;
  readonly logger: Logger | undefined;
  /** Ends the member, after the damage was recorded. */
  readonly end: (error: StoreError) => void;
}

/** Knows whether a member's state is corrupt, and carries out the reaction. */
export class DamagePolicy {
  /** Raises the member's alarm. Called again at each {@link review}, since a proposal can fail. */
  onAlarm: () => void = () => undefined;
  readonly #options: DamagePolicyOptions;
  #reported: StoreError | undefined;
  #isEnding = false;
  #hasPassedScrub = false;

  constructor(options: DamagePolicyOptions) {
    this.#options = options;
  }

  /** The first damage that is known. */
  get found(): StoreError | undefined {
    return this.#reported ?? this.#options.state.current.checks.engineDamage;
  }

  /**
   * Whether damage is known, or a sole voter has the alarm of an earlier run and has not read its
   * whole state since. An entry that needed the damaged record would end it for good.
   */
  get isSuspected(): boolean {
    const { state, memberId } = this.#options;
    if (this.found !== undefined) return true;
    if (this.#hasPassedScrub || this.#reaction !== 'alarm') return false;
    return hasAlarm(state.current.alarms(), 'corrupt', memberId);
  }

  /** Notes that a scrub has found no corruption. */
  passedScrub(): void {
    this.#hasPassedScrub = true;
  }

  /** Reacts to corruption. Any part may call it, and more than once. */
  report(error: StoreError): DamageReaction {
    const { logger, end } = this.#options;
    if (this.#reported === undefined) {
      this.#reported = error;
      logger?.error('the state is corrupt', { reason: error.message });
    }
    const reaction = this.#reaction;
    if (reaction === 'alarm') this.onAlarm();
    else if (!this.#isEnding) {
      this.#isEnding = true;
      void this.record(error).then(() => end(error));
    }
    return reaction;
  }

  /** Reports what only the engine knows of, and decides again: a sole voter may have got a peer. */
  review(): void {
    const { found } = this;
    if (found !== undefined) this.report(found);
  }

  /**
   * Makes the next start rebuild the state, if `error` is corruption and there is a peer. Never
   * rejects: without the record, the next start fails anyway or finds the corruption again.
   */
  async record(error: unknown): Promise<void> {
    const { state, clock } = this.#options;
    if (!isCorruption(error) || this.#reaction === 'alarm') return;
    const recorded = state.current.checks.markCorrupt(error).catch(() => undefined);
    if (clock === undefined) return recorded;
    const isOver = new AbortController();
    await Promise.race([recorded, delay(clock, RECORD_TIMEOUT_MS, isOver.signal)]);
    isOver.abort();
  }

  get #reaction(): DamageReaction {
    const { state, memberId } = this.#options;
    return reactionToDamage(state.current.applied().confState, memberId);
  }
}
