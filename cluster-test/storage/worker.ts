/** Runs the plans that its parent sends, one at a time. See `runner.ts`. */
import { inspect } from 'node:util';
import { observeMarks } from '../../base/mark';
import type { Plan } from './plan/plan';
import { runPlan } from './run/run-plan';

export interface Order {
  readonly plan: Plan;
  readonly directory: string;
}

export interface Report {
  /** How often each mark was reached. */
  readonly marks: Readonly<Record<string, number>>;
  readonly failure?: string | undefined;
}

let marks: Record<string, number> = {};

function report(failure?: unknown): void {
  const text = failure === undefined ? undefined : inspect(failure, { depth: 5 });
  process.send?.({ marks, failure: text } satisfies Report);
}

observeMarks((name) => (marks[name] = (marks[name] ?? 0) + 1));
process.on('message', ({ plan, directory }: Order) => {
  marks = {};
  runPlan(plan, directory).then(() => report(), report);
});
process.on('uncaughtException', report);
process.on('disconnect', () => process.exit());
