/**
 * Checks that a quorum goes on serving during a chore. It judges the rounds of a probe, a client
 * that writes one key and reads it, by their errors and their number, never by their duration.
 */
import { Violation } from './violation';

/** One write and one linearizable read. */
export interface Round {
  /** The code of the request that failed; empty if both were served. */
  readonly error: string;
  /** The free space that the chore began with, less the most that clients can have used since. */
  readonly spareBytes: number;
}

/** A round waits 10 s for a failover or a slow disk, so these many in a row are no accident. */
const FAILED_ROUNDS_MAX = 3;

const RULE = 'no chore stops a healthy quorum';

/** Judges the rounds so far, oldest first. */
export function checkService(rounds: readonly Round[]): Violation | undefined {
  let failed: string[] = [];
  for (const [index, { error, spareBytes }] of rounds.entries()) {
    const isFull = error === 'RAFT_NO_SPACE';
    // The clients may have filled the disk themselves, which explains every later failure too.
    if (spareBytes <= 0) return undefined;
    if (isFull) {
      const what = `request ${index + 1} failed with ${error}, and clients had not used the space`;
      return new Violation(RULE, what);
    }
    failed = error === '' ? [] : [...failed, error];
    if (failed.length >= FAILED_ROUNDS_MAX) {
      return new Violation(RULE, `${failed.length} requests in a row failed: ${failed.join(', ')}`);
    }
  }
  return undefined;
}
