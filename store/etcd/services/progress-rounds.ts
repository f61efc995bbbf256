/**
 * Answers a client that asks how far all watches of its stream are: with one revision that was
 * current after the question, once each watch has delivered everything up to it, and none anything
 * newer, since clients take the answer for all of them and would go back. Questions that come
 * meanwhile share the next round, so that nobody can make a queue of them.
 */
import type { Revision } from '../../kv';
import { toGrpcError } from '../refusals';

/** A watch as a round sees it. */
export interface ProgressingWatch {
  /** Nothing older is ever delivered. */
  readonly startRevision: Revision;
  /** Asks for word as soon as all up to `revision` was delivered. */
  progressAt(revision: Revision): void;
}

/** What rounds are made of. */
export interface ProgressRoundsOptions {
  /** A revision that a linearizable read would see. */
  readonly currentRevision: () => Promise<Revision>;
  readonly watches: () => Iterable<ProgressingWatch>;
  readonly answer: (revision: Revision) => void;
}

interface Round {
  readonly revision: Revision;
  /** Those that have not come as far. */
  readonly behind: Set<ProgressingWatch>;
  /** How far the others were, the first and the last of them; revisions only grow. */
  first: Revision | undefined;
  last: Revision | undefined;
}

/** The questions of one stream. */
export class ProgressRounds {
  readonly #options: ProgressRoundsOptions;
  #round: Round | undefined;
  #isConfirming = false;
  #isAskedAgain = false;

  constructor(options: ProgressRoundsOptions) {
    this.#options = options;
  }

  /** Somebody wants to know. */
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
        // No answer is one that clients know: they ask again. But a bug is thrown again.
        toGrpcError(error);
      },
    );
  }

  /** A watch has begun: what it delivers may be older than the round asks for. */
  joined(watch: ProgressingWatch): void {
    if (this.#round === undefined || !isDue(watch, this.#round.revision)) return;
    this.#round.behind.add(watch);
    watch.progressAt(this.#round.revision);
  }

  /** A watch has delivered all up to `revision`, the newest; whether a round waited for that. */
  reached(watch: ProgressingWatch, revision: Revision): boolean {
    const round = this.#round;
    if (round === undefined || revision < round.revision) return false;
    if (!round.behind.delete(watch)) return false;
    round.first ??= revision;
    round.last = revision;
    if (round.behind.size === 0) this.#finish(round.first === revision);
    return true;
  }

  /** A watch has ended: nobody waits for it. */
  left(watch: ProgressingWatch): void {
    if (this.#round?.behind.delete(watch) !== true || this.#round.behind.size > 0) return;
    // The others may have gone on since they were asked.
    this.#finish(this.#round.last === undefined);
  }

  #begin(revision: Revision): void {
    const watches = [...this.#options.watches()].filter((watch) => isDue(watch, revision));
    this.#round = { revision, behind: new Set(watches), first: undefined, last: undefined };
    for (const watch of watches) watch.progressAt(revision);
    if (watches.length === 0) this.#finish(true);
  }

  /** Nobody is behind; `isEven`: and nobody ahead. */
  #finish(isEven: boolean): void {
    if (this.#round === undefined) return;
    const { revision, last = revision } = this.#round;
    this.#round = undefined;
    if (!isEven) {
      // Later, as a watch is not asked while it tells. Those that are up to date answer at once.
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

/** Whoever waits for a revision of the future has all that there is for it, as in etcd. */
function isDue({ startRevision }: ProgressingWatch, revision: Revision): boolean {
  return startRevision <= revision + 1;
}
