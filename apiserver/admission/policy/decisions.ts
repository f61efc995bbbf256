/** Evaluates a ValidatingAdmissionPolicy for one binding and parameter (k8s: validator.go). */
import { CostExceeded, kindOf, type CelValue } from '../../cel';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { Expressions, type Evaluation } from '../dynamic/expressions';
import { meetsConditions } from '../dynamic/match-conditions';
import type { AdmissionRequest, RequestView } from '../dynamic/request';
import { failsClosed, type PolicyInvocation } from './bindings';

const MESSAGE_BYTES_MAX = 5 * 1024;

/** An expression that is false or has failed. */
export interface Violation {
  readonly message: string;
  /** The reason of the Status, if it is not the default. */
  readonly reason?: string;
  /** Whether it is an error under `failurePolicy: Ignore`. */
  readonly isIgnored: boolean;
  readonly isOutOfBudget: boolean;
  readonly expressionIndex: number;
  readonly seconds: number;
}

/** What one evaluation of a policy found. */
export interface Decisions {
  /** The violations to which the binding's `validationActions` apply. */
  readonly violations: readonly Violation[];
  /** Failed audit annotations, which deny the write whatever the binding's actions are. */
  readonly annotationErrors: readonly Violation[];
  readonly annotations: readonly (readonly [key: string, value: string])[];
}

const NO_DECISIONS: Decisions = { violations: [], annotationErrors: [], annotations: [] };

/**
 * Conditions, validations, messages and annotations each evaluate the variables afresh. Messages
 * get the budget that validations left. Only conditions and validations have the authorizer.
 */
export async function decide(
  request: AdmissionRequest,
  view: RequestView,
  { policy, inputs: given }: PolicyInvocation,
): Promise<Decisions> {
  const spec = objectAt(policy, 'spec');
  const isIgnored = !failsClosed(policy);
  const failed = (error: Error): Decisions => ({
    ...NO_DECISIONS,
    violations: [errorViolation(error, isIgnored)],
  });
  // Built-in parameters come without their type, and only validating policies add it.
  const params = given.params && { ...objectAt(spec, 'paramKind'), ...given.params };
  const inputs = { ...given, params };
  const { name = '' } = policy.metadata;
  const owner = { name, kind: 'policy', type: 'validate', spec } as const;
  const isMet = await meetsConditions(owner, request, view, inputs);
  if (isMet !== true) return isMet === false ? NO_DECISIONS : failed(isMet);

  const unauthorized = { ...inputs, hasAuthorizer: false };
  const validations = objectsAt(spec, 'validations');
  const expressions = new Expressions(request, view, inputs);
  const results = await expressions.evaluateAll(validations, 'expression');
  if (results instanceof Error) return failed(results);
  const messages = await new Expressions(
    request,
    view,
    unauthorized,
    expressions.budgetLeft,
  ).evaluateAll(validations, 'messageExpression');
  const annotations = await new Expressions(request, view, unauthorized).evaluateAll(
    objectsAt(spec, 'auditAnnotations'),
    'valueExpression',
  );
  if (annotations instanceof Error) return failed(annotations);
  return {
    violations: violationsOf(results, messages, isIgnored),
    ...annotationsOf(annotations, isIgnored),
  };
}

function errorViolation(error: Error, isIgnored: boolean): Violation {
  const isOutOfBudget = error instanceof CostExceeded;
  return { message: error.message, isIgnored, isOutOfBudget, expressionIndex: 0, seconds: 0 };
}

function violationsOf(
  results: readonly Evaluation[],
  messages: readonly Evaluation[] | Error,
  isIgnored: boolean,
): readonly Violation[] {
  return results.flatMap(({ source, value, seconds }, expressionIndex): Violation[] => {
    const place = { expressionIndex, seconds };
    if (value instanceof Error) return [{ ...errorViolation(value, isIgnored), ...place }];
    if (messages instanceof Error) {
      const error = new Error(`failed messageExpression: ${messages.message}`);
      return [{ ...errorViolation(error, isIgnored), ...place }];
    }
    if (value === true) return [];
    const message = messageOf(source, messages[expressionIndex]?.value);
    const reason = textAt(source, 'reason') || 'Invalid';
    return [{ message, reason, isIgnored: false, isOutOfBudget: false, ...place }];
  });
}

function messageOf(validation: JsonObject, computed: CelValue | Error | undefined): string {
  const text = typeof computed === 'string' ? computed.trim() : '';
  const fits = !text.includes('\n') && Buffer.byteLength(text) <= MESSAGE_BYTES_MAX;
  if (text !== '' && fits) return text;
  const expression = textAt(validation, 'expression').trim();
  return textAt(validation, 'message').trim() || `failed expression: ${expression}`;
}

function annotationsOf(
  results: readonly Evaluation[],
  isIgnored: boolean,
): Omit<Decisions, 'violations'> {
  const annotations: [string, string][] = [];
  const annotationErrors: Violation[] = [];
  for (const { source, value, seconds } of results) {
    if (value instanceof Error) {
      if (!isIgnored) annotationErrors.push({ ...errorViolation(value, false), seconds });
    } else if (typeof value === 'string') {
      if (value.trim() !== '') annotations.push([textAt(source, 'key'), value.trim()]);
    } else if (value !== null) {
      const error = new Error(
        `valueExpression '${textAt(source, 'valueExpression')}' resulted in unsupported return ` +
          `type: ${kindOf(value)}. Return type must be either string or null.`,
      );
      annotationErrors.push({ ...errorViolation(error, false), seconds });
    }
  }
  return { annotations, annotationErrors };
}
