/** The `matchConditions` of a webhook or policy. */
import { objectsAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { reasonsAsOne } from '../plugins/refusal';
import { Expressions, type Evaluation, type ExpressionInputs } from './expressions';
import type { AdmissionRequest, RequestView } from './request';

const BUDGET = 2_500_000;

/** A webhook or policy, with its labels in metrics. */
export interface ConditionOwner {
  readonly name: string;
  readonly kind: 'webhook' | 'policy';
  readonly type: 'admit' | 'validate';
  /** Has `matchConditions` and `failurePolicy`. */
  readonly spec: JsonObject;
}

/**
 * Whether all conditions hold. An error counts only if it is not ignored, and if no condition is
 * false or the budget has run out.
 */
export async function meetsConditions(
  { name, kind, type, spec }: ConditionOwner,
  request: AdmissionRequest,
  view: RequestView,
  inputs: ExpressionInputs = {},
): Promise<boolean | Error> {
  const conditions = objectsAt(spec, 'matchConditions');
  if (conditions.length === 0) return true;
  const { metrics, parts } = request;
  const labels = [name, kind, type, request.operation];
  const startMs = parts.clock.monotonicMs();
  // Conditions see no namespace, and the request's own resource even if the object is converted.
  const results = await new Expressions(
    request,
    { ...view, resource: request.attributes.resource },
    { ...inputs, namespaceObject: undefined },
    BUDGET,
  ).evaluateAll(conditions, 'expression');
  metrics.conditionDuration.observe(labels, (parts.clock.monotonicMs() - startMs) / 1000);
  const outcome =
    results instanceof Error
      ? results
      : outcomeOf(results, () => metrics.conditionErrors.increment(labels));
  if (outcome === true || (outcome !== false && spec['failurePolicy'] !== 'Ignore')) return outcome;
  metrics.conditionExclusions.increment(labels);
  return false;
}

function outcomeOf(results: readonly Evaluation[], countError: () => void): boolean | Error {
  const errors: string[] = [];
  for (const { value } of results) {
    if (value === false) return false;
    if (!(value instanceof Error)) continue;
    errors.push(value.message);
    countError();
  }
  return errors.length === 0 || new Error(reasonsAsOne(errors));
}
