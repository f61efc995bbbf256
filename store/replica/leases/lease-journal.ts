/** What carries the deadlines of leases from one leader to the next, if all run on one machine. */

/**
 * Without a journal each leader restarts every TTL (S41), so under short-lived leaders no lease
 * expires. Calls take effect before they return: it never has less time than a client was promised.
 */
export interface LeaseJournal {
  /** The milliseconds that each lease has left, as far as the term before `term` recorded them. */
  recover(term: number): ReadonlyMap<string, number>;
  /** Replaces all records with the milliseconds that each lease has left at the start of `term`. */
  begin(term: number, leftMs: ReadonlyMap<string, number>): void;
  /** The lease was granted or renewed. */
  extend(leaseId: string, leftMs: number): void;
  /** The lease's end is about to be proposed, after which another lease may take its id. */
  forget(leaseId: string): void;
  /** A proposal to expire leases has settled. */
  onExpiry(): void;
}
