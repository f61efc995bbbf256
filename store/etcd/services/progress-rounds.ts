/**
 * Serves progress requests for all watches of a stream. The response is one revision that was
 * current after the request. Every watch must have delivered everything up to it and nothing newer,
 * because clients apply it to all watches and would otherwise go backwards. Requests that arrive
 * meanwhile share the next round, so they cannot pile up.
 *
 * A watch from a future revision holds the response back until the store is at the revision before
 * its start. Clients resume after the last progress, so an earlier one would lower its start (S36).
 */
import type { Revision } from '../../kv';
import { toGrpcError } from '../refusals';

/** A watch as a round sees it. */
export interface ProgressingWatch {
  /** Requests a notification once it has started and has delivered everything up to `revision`. */
  progressAt(revision: Revision): void;
}

/** The stream's watches, and the callbacks that {@link ProgressRounds} needs. */
export interface ProgressRoundsOptions {
  /** A revision that a linearizable read would see. */
  readonly currentRevision: () => Promise<Revision>;
  readonly watches: () => Iterable<ProgressingWatch>;
  readonly answer: (revision: Revision) => void;
}

interface Round {
  readonly revision: Revision;
  /** The watches that have not reached `revision` yet. */
  readonly behind: Set<ProgressingWatch>;
  /** The first and last revision that the other watches reported. Revisions only increase. */
  first: Revision | undefined;
  last: Revision | undefined;
}

/** Coordinates the progress requests of one stream. */
export class ProgressRounds {
  readonly #options: ProgressRoundsOptions;
  #round: Round | undefined;
  #isConfirming = false;
  #isAskedAgain = false;

  constructor(options: ProgressRoundsOptions) {
    this.#options = options;
  }

  /** Handles a progress request. */
  ask(): void {
    if (this.#isConfirming || this.#round !== undefined) {
      this.#isAskedAgain = true;
      return;
    }
    this.#isConfirming = true;
    this.#options.currentRevision().then(
      (revision) => {
        this.#isConfirming = false;
        this.#begin(revision);
      },
      (error: unknown) => {
        this.#isConfirming = false;
        // Clients retry a progress request that gets no response. A bug is rethrown.
        toGrpcError(error);
      },
    );
  }

  /** Adds a new watch to the running round, since it may still deliver older events. */
  joined(watch: ProgressingWatch): void {
    if (this.#round === undefined) return;
    this.#round.behind.add(watch);
    watch.progressAt(this.#round.revision);
  }

  /** Records that a watch has delivered up to `revision`. Returns whether a round awaited that. */
  reached(watch: ProgressingWatch, revision: Revision): boolean {
    const round = this.#round;
    if (round === undefined || revision < round.revision) return false;
    if (!round.behind.delete(watch)) return false;
    round.first ??= revision;
    round.last = revision;
    if (round.behind.size === 0) this.#finish(round.first === revision);
    return true;
  }

  /** Stops waiting for a watch whose end was sent to the client. */
  left(watch: ProgressingWatch): void {
    if (this.#round?.behind.delete(watch) !== true || this.#round.behind.size > 0) return;
    // The others may have advanced since they reported.
    this.#finish(this.#round.last === undefined);
  }

  #begin(revision: Revision): void {
    const watches = [...this.#options.watches()];
    this.#round = { revision, behind: new Set(watches), first: undefined, last: undefined };
    for (const watch of watches) watch.progressAt(revision);
    if (watches.length === 0) this.#finish(true);
  }

  /** Ends a round in which no watch is behind. Unless `isEven`, one is ahead, so it repeats. */
  #finish(isEven: boolean): void {
    if (this.#round === undefined) return;
    const { revision, last = revision } = this.#round;
    this.#round = undefined;
    if (!isEven) {
      // Deferred, because a watch must not be called while it reports. Synced ones reply at once.
      this.#isConfirming = true;
      void Promise.resolve().then(() => {
        this.#isConfirming = false;
        this.#begin(last);
      });
      return;
    }
    this.#options.answer(last);
    if (!this.#isAskedAgain) return;
    this.#isAskedAgain = false;
    this.ask();
  }
}
