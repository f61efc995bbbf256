/** Finds the few faults of a failed schedule that still fail. Each try costs a whole run. */
import { minimise } from '../../base/async/delta-debugging';
import { formatStep, type Step } from './schedule';

export interface ShrinkOptions {
  /** The steps of the failed run, by round. The failure showed after the last one. */
  readonly rounds: readonly (readonly Step[])[];
  /** Runs the steps, and resolves with whether they fail in the same way. */
  readonly fails: (steps: readonly Step[]) => Promise<boolean>;
  /** Once this holds, the smallest schedule so far is the result. */
  readonly isOver: () => boolean;
}

export interface Shrunk {
  readonly steps: readonly Step[];
  /** Whether these steps failed in a run of their own. */
  readonly isReproduced: boolean;
  readonly runs: number;
}

/**
 * The earlier rounds passed their checks, so the last round's faults are tried first, each alone: a
 * run that passes is far shorter than one that fails. Then come ever more rounds.
 */
export async function shrink({ rounds, fails, isOver }: ShrinkOptions): Promise<Shrunk> {
  const all = rounds.flat();
  const verdicts = new Map<string, boolean>();
  const stillFails = async (steps: readonly Step[]): Promise<boolean> => {
    const key = steps.map(formatStep).join();
    // Each run begins with a round without faults, and that has passed.
    if (steps.length === 0) return false;
    if (!verdicts.has(key) && !isOver()) verdicts.set(key, await fails(steps));
    return verdicts.get(key) === true;
  };
  const candidates = (rounds.at(-1) ?? []).toReversed().map((step) => [step]);
  for (let count = 1; count < 2 * rounds.length; count *= 2) {
    candidates.push(rounds.slice(-count).flat());
  }
  for (const candidate of candidates) {
    if (!(await stillFails(candidate))) continue;
    const steps = await minimise(candidate, stillFails);
    return { steps, isReproduced: true, runs: verdicts.size };
  }
  return { steps: all, isReproduced: false, runs: verdicts.size };
}
