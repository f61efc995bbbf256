/** The `matchConditions` of a webhook or policy. */
import { objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { reasonsAsOne } from '../plugins/refusal';
import { Expressions, type ExpressionInputs } from './expressions';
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

/** Whether all conditions hold. An error counts only if none is false and it is not ignored. */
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
  const expressions = new Expressions(request, view, inputs, BUDGET);
  const errors: string[] = [];
  let isExcluded = false;
  for (const condition of conditions) {
    const value = await expressions.evaluate(textAt(condition, 'expression'));
    if (value instanceof Error) errors.push(value.message);
    isExcluded = value === false;
    if (isExcluded) break;
  }
  metrics.conditionDuration.observe(labels, (parts.clock.monotonicMs() - startMs) / 1000);
  if (errors.length > 0) metrics.conditionErrors.increment(labels, errors.length);
  if (isExcluded || (errors.length > 0 && spec['failurePolicy'] === 'Ignore')) {
    metrics.conditionExclusions.increment(labels);
    return false;
  }
  return errors.length === 0 || new Error(reasonsAsOne(errors));
}
