/**
 * Where the terms of a log begin, and which election each came from (R73).
 *
 * Raft identifies an entry by index and term, since a term has one leader. Members on old copies of
 * their directories forget their votes, and can elect a second one. So each leader draws a random
 * ID. It never resumes its term after a restart, so one ID stands for one sequence of entries.
 *
 * While members keep their state, a {@link TermStart} is true forever, whether or not its entry is
 * committed, stored or replaced. So it can be saved apart from the log, and may be stale or lost:
 * the log's last term selects the starts that apply, and a missing one only proves less.
 */
import { assert } from '../../base/assert';
import { randomHexId } from '../../base/encoding/hex-id';
import type { Random } from '../../base/ports/random';
import { RAFT_LIMITS } from '../limits';
import type { Position } from './position';
import type { Term } from './types';

/** A leader's first entry. */
export interface TermStart extends Position {
  /** The term of the entry before it. */
  readonly previousTerm: Term;
  /** 16 hex digits that the leader has drawn. */
  readonly id: string;
}

/** A term's place in memory and on disk. It replaces the term that had this place before. */
export function slotOf(term: Term): number {
  return term % RAFT_LIMITS.termStartsMax;
}

/** The term starts that a member knows. */
export class Lineage {
  /** Increases with each change. */
  revision = 0;
  readonly #random: Random | undefined;
  readonly #slots = new Map<number, TermStart>();

  /** A member that can lead needs `random`, which must not repeat on a copy of its directory. */
  constructor(known: readonly TermStart[], random?: Random) {
    this.#random = random;
    for (const start of known) this.#slots.set(slotOf(start.term), start);
  }

  /** Also those of terms that the log does not have. */
  get known(): readonly TermStart[] {
    return [...this.#slots.values()];
  }

  /** This member leads `term`, and its log ended at `last` when it was elected. */
  begin(term: Term, last: Position): void {
    assert(this.#random !== undefined, 'a leader can draw an ID');
    const index = (last.index + 1) as Position['index'];
    this.learn([{ term, index, previousTerm: last.term, id: randomHexId(this.#random) }]);
  }

  /** Adopts a leader's starts. The caller has checked that they do not contradict the log. */
  learn(starts: readonly TermStart[]): void {
    for (const start of starts) {
      if (this.#slots.get(slotOf(start.term))?.id === start.id) continue;
      this.#slots.set(slotOf(start.term), start);
      this.revision += 1;
    }
  }

  /** The starts of a log that ends in `lastTerm`, newest first, back to the first unknown one. */
  startsUpTo(lastTerm: Term): readonly TermStart[] {
    const starts: TermStart[] = [];
    for (let term = lastTerm; ;) {
      const start = this.#slots.get(slotOf(term));
      if (start?.term !== term || start.previousTerm >= term) return starts;
      starts.push(start);
      term = start.previousTerm;
    }
  }
}
