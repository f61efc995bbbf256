/**
 * Checks that every member catches up while the writes go on, once the faults have ended. A cluster
 * that converges only after its clients stop would run without a spare member for as long as it is
 * busy. The simulators and the tests of real processes feed it samples of all members.
 */
import type { Invariant } from './invariants';

/** What a member logs when it begins to receive a snapshot. */
export const SNAPSHOT_BEGUN = 'receiving a snapshot';

/**
 * Identifies a snapshot by the fields of that message. A leader offers an interrupted one again,
 * only to learn that the restarted receiver has lost it, and that is no further transfer.
 */
export function snapshotKey(fields: Readonly<Record<string, unknown>> = {}): string {
  return JSON.stringify([fields['peer'], fields['index']]);
}

/** One member in a sample. */
export interface MemberPosition {
  readonly name: string;
  /** `term` and `appliedIndex` are 0 while the member does not respond. */
  readonly term: number;
  readonly appliedIndex: number;
  /** How many transfers of a whole state to it have begun so far, rebuilds included. */
  readonly snapshots: number;
}

/** What the members must achieve, counted from the first sample. */
export interface CatchUpBounds {
  readonly withinMs: number;
  /** A member that is at most this far behind has caught up. */
  readonly lagMs: number;
  /** Per member. Each new term allows one more, since a transfer ends with its leader. */
  readonly snapshotsMax: number;
}

/** How a catch-up has ended. */
export type CatchUpVerdict =
  | { readonly kind: 'caughtUp' }
  | { readonly kind: 'violated'; readonly rule: Invariant; readonly what: string };

/** A member that lives on snapshots is up to date for a moment after each, so one is too few. */
const ROUNDS = 3;

/** Judges one catch-up. */
export class CatchUpCheck {
  readonly #bounds: CatchUpBounds;
  readonly #startMs: number;
  readonly #first: readonly MemberPosition[];
  /** The term of the first sample in which a member responded. */
  #firstTerm = 0;
  #term = 0;
  /** By its end, all must have applied what any had at its start, and one must be further. */
  #round: { readonly endMs: number; readonly index: number } | undefined;
  #roundsMet = 0;

  constructor(bounds: CatchUpBounds, nowMs: number, members: readonly MemberPosition[]) {
    this.#bounds = bounds;
    this.#startMs = nowMs;
    this.#first = members;
    this.#seeTerms(members);
  }

  /** Takes the next sample; undefined while the verdict is open. */
  see(nowMs: number, members: readonly MemberPosition[]): CatchUpVerdict | undefined {
    const { withinMs, snapshotsMax } = this.#bounds;
    this.#seeTerms(members);
    for (const { name, snapshots } of members) {
      const count = snapshots - (this.#first.find((each) => each.name === name)?.snapshots ?? 0);
      if (count <= snapshotsMax + this.#term - this.#firstTerm) continue;
      const what = `${name} began snapshot ${count}, and at most ${snapshotsMax} may be needed`;
      return { kind: 'violated', rule: 'no needless snapshot', what };
    }
    this.#seeIndexes(nowMs, members);
    if (this.#roundsMet >= ROUNDS) return { kind: 'caughtUp' };
    if (nowMs - this.#startMs <= withinMs) return undefined;
    const positions = members.map(({ name, appliedIndex }) => `${name} at ${appliedIndex}`);
    const what = `after ${withinMs / 1_000} s: ${positions.join(', ')}`;
    return { kind: 'violated', rule: 'every member catches up while writes go on', what };
  }

  #seeTerms(members: readonly MemberPosition[]): void {
    this.#term = Math.max(this.#term, ...members.map(({ term }) => term));
    this.#firstTerm ||= this.#term;
  }

  #seeIndexes(nowMs: number, members: readonly MemberPosition[]): void {
    const round = this.#round;
    if (round !== undefined && nowMs < round.endMs) return;
    const indexes = members.map(({ appliedIndex }) => appliedIndex);
    const index = Math.max(...indexes);
    const isMet = round !== undefined && Math.min(...indexes) >= round.index && index > round.index;
    this.#roundsMet = isMet ? this.#roundsMet + 1 : 0;
    this.#round = { endMs: nowMs + this.#bounds.lagMs, index };
  }
}
