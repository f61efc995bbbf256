/** Runs many seeds, adds up their marks, and describes a failure. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { STORAGE_MARK_NAMES } from '../../base/mark-names';
import { show } from './check/violation';
import type { Plan } from './plan/plan';
import { Runner } from './runner';
import { shrink, type Failed } from './shrink';

export class Campaign {
  /** For each mark, the number of runs that have reached it. */
  readonly marks = new Map<string, number>();
  runs = 0;
  readonly #runner = new Runner();

  /** The marks of the storage stack that no run has reached. */
  get unreached(): string[] {
    return STORAGE_MARK_NAMES.filter((name) => !this.marks.has(name));
  }

  /** Resolves with a description of the failure, after shrinking it for up to `shrinkMs`. */
  async run(plan: Plan, shrinkMs: number): Promise<string | undefined> {
    const { marks, failure } = await this.#runner.run(plan);
    this.runs += 1;
    for (const name of Object.keys(marks)) this.marks.set(name, (this.marks.get(name) ?? 0) + 1);
    if (failure === undefined) return undefined;
    const endMs = performance.now() + shrinkMs;
    const run = async (smaller: Plan) => (await this.#runner.run(smaller)).failure;
    return describe(
      await shrink({ plan, failure }, { run, isOver: () => performance.now() >= endMs }),
    );
  }

  close(): Promise<void> {
    return this.#runner.close();
  }
}

const SHOWN_STEPS_MAX = 20;

/** Also saves the plan. */
function describe({ plan, failure }: Failed): string {
  const path = `cluster-test/failures/storage-${plan.seed}.json`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, JSON.stringify(plan));
  const steps = plan.steps.length > SHOWN_STEPS_MAX ? [] : plan.steps;
  return [
    `Seed ${plan.seed} fails in ${plan.steps.length} steps, with ${show(plan.settings)}`,
    ...steps.map((step, at) => `${String(at).padStart(4)} ${show(step)}`),
    failure,
    `Repeat it with: npm run storage -- --plan=${path}`,
  ].join('\n');
}
