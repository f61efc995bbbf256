/** Shrinks a failing plan to the steps and requests that its failure needs. */
import { minimise } from '../../base/async/delta-debugging';
import type { Plan, Step } from './plan/plan';

export interface Failed {
  readonly plan: Plan;
  readonly failure: string;
}

export interface ShrinkOptions {
  /** Resolves with the plan's failure, if it has one. */
  readonly run: (plan: Plan) => Promise<string | undefined>;
  /** Once this holds, the smallest plan so far is the result. */
  readonly isOver: () => boolean;
}

/** LevelDB's threads make runs differ, so a plan that passes once may still fail. */
const ATTEMPTS = 2;

export async function shrink(failed: Failed, { run, isOver }: ShrinkOptions): Promise<Failed> {
  let best = failed;
  const stillFails = async (steps: readonly Step[]): Promise<boolean> => {
    const plan = { ...best.plan, steps };
    for (let attempt = 0; attempt < ATTEMPTS && !isOver(); attempt++) {
      const failure = await run(plan);
      if (failure === undefined) continue;
      best = { plan, failure };
      return true;
    }
    return false;
  };
  await minimise(best.plan.steps, stillFails);
  for (const [at, step] of best.plan.steps.entries()) {
    const failsWith = (smaller: Step): Promise<boolean> =>
      stillFails(best.plan.steps.with(at, smaller));
    if ('commands' in step)
      await minimise(step.commands, (commands) => failsWith({ ...step, commands }));
    if ('reads' in step) await minimise(step.reads, (reads) => failsWith({ ...step, reads }));
    if ('writes' in step) await minimise(step.writes, (writes) => failsWith({ ...step, writes }));
  }
  return best;
}
