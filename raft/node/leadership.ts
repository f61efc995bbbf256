/** Tracks the leader as last reported by the core, and notifies listeners of changes. */
import type { MemberId, SoftState, Term } from '../core';

/** The current term and leader, as far as this member knows. */
export interface Leadership {
  readonly term: number;
  readonly isLeader: boolean;
  readonly leaderId: MemberId | undefined;
}

/** Keeps the last known leadership. */
export class LeadershipWatch {
  readonly #listeners = new Set<(leadership: Leadership) => void>();
  current: Leadership;

  constructor(term: number) {
    this.current = { term, isLeader: false, leaderId: undefined };
  }

  watch(tell: (leadership: Leadership) => void): () => void {
    this.#listeners.add(tell);
    return () => this.#listeners.delete(tell);
  }

  /** Updates from a Ready, and notifies listeners of a change. True if a term as leader ended. */
  update(term: Term | undefined, soft: SoftState | undefined): boolean {
    const before = this.current;
    const leaderId = soft === undefined ? before.leaderId : soft.leaderId;
    const isLeader = soft === undefined ? before.isLeader : soft.role === 'leader';
    const next: Leadership = { term: term ?? before.term, isLeader, leaderId };
    const isSame =
      next.term === before.term &&
      next.leaderId === before.leaderId &&
      next.isLeader === before.isLeader;
    if (isSame) return false;
    this.current = next;
    for (const tell of [...this.#listeners]) tell(next);
    return before.isLeader && (!next.isLeader || next.term !== before.term);
  }
}
