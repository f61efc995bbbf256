/** Runs compiled expressions within a budget, so that none blocks the server. */
import type { CompiledExpression } from './compile';
import { Meter } from './program/meter';
import type { Scope } from './program/step';
import type { CelValue } from './values';

/** Evaluates expressions until a budget of Kubernetes' cost units is used up. */
export class Evaluator {
  readonly #meter: Meter;

  constructor(budget: number) {
    this.#meter = new Meter(budget);
  }

  /** What is left of the budget; negative once it is exceeded. */
  get left(): number {
    return this.#meter.left;
  }

  /** The value; throws an `EvaluationError` or `CostExceeded`. */
  evaluate({ run }: CompiledExpression, scope: Scope): CelValue {
    return run({ scope, locals: [], meter: this.#meter });
  }
}
