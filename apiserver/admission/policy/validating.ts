/** Evaluates ValidatingAdmissionPolicies, and denies, warns or audits as bindings say (K74). */
import { objectAt, objectsAt, textAt, textsAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { ApiError } from '../../machinery/status';
import type { Configurations } from '../dynamic/configurations';
import { Expressions } from '../dynamic/expressions';
import { meetsConditions } from '../dynamic/match-conditions';
import type { AdmissionRequest } from '../dynamic/request';
import type { AdmissionAttributes } from '../plugin';
import { refusal } from '../plugins/refusal';
import { bindPolicies, failsClosed, type PolicyFailure, type PolicyInvocation } from './bindings';

const CODES: Readonly<Record<string, number>> = {
  Unauthorized: 401,
  Forbidden: 403,
  RequestEntityTooLarge: 413,
};

/** Rejects with the first denial, after all policies have added their warnings and annotations. */
export async function checkValidatingPolicies(
  request: AdmissionRequest,
  configurations: Configurations,
): Promise<void> {
  const { attributes } = request;
  const { invocations, failures: denials } = await bindPolicies(
    request,
    configurations.validatingadmissionpolicies,
    configurations.validatingadmissionpolicybindings,
  );
  for (const invocation of invocations) {
    const actions = textsAt(invocation.binding, 'spec', 'validationActions');
    for (const failure of await evaluate(request, invocation)) {
      if (actions.includes('Deny')) denials.push(failure);
      if (actions.includes('Audit')) audit(attributes, failure, actions);
      if (actions.includes('Warn')) {
        attributes.warn(`Validation failed for ${subjectOf(failure)}: ${failure.message}`);
      }
    }
  }
  if (denials[0] !== undefined) throw denial(attributes, denials[0]);
}

async function evaluate(
  request: AdmissionRequest,
  { policy, binding, match, inputs }: PolicyInvocation,
): Promise<readonly PolicyFailure[]> {
  const spec = objectAt(policy, 'spec');
  const { name = '' } = policy.metadata;
  const failures: PolicyFailure[] = [];
  const addError = ({ message }: Error): void => {
    if (failsClosed(policy)) failures.push({ policy, binding, message });
  };
  const view = await request.view(match);
  const owner = { name, kind: 'policy', type: 'validate', spec } as const;
  const isMet = await meetsConditions(owner, request, view, inputs);
  if (isMet instanceof Error) addError(isMet);
  if (isMet !== true) return failures;
  const expressions = new Expressions(request, view, inputs);
  for (const validation of objectsAt(spec, 'validations')) {
    const value = await expressions.evaluate(textAt(validation, 'expression'));
    if (value instanceof Error) addError(value);
    else if (value !== true) {
      const reason = textAt(validation, 'reason') || 'Invalid';
      failures.push({ policy, binding, message: await messageOf(validation, expressions), reason });
    }
  }
  for (const annotation of objectsAt(spec, 'auditAnnotations')) {
    const value = await expressions.evaluate(textAt(annotation, 'valueExpression'));
    if (value instanceof Error) addError(value);
    else if (typeof value === 'string' && value.trim() !== '') {
      request.attributes.annotate(`${name}/${textAt(annotation, 'key')}`, value.trim());
    }
  }
  return failures;
}

async function messageOf(validation: JsonObject, expressions: Expressions): Promise<string> {
  const messageExpression = textAt(validation, 'messageExpression');
  const value = messageExpression === '' ? '' : await expressions.evaluate(messageExpression);
  const text = typeof value === 'string' ? value.trim() : '';
  if (text !== '' && !text.includes('\n')) return text;
  const expression = textAt(validation, 'expression').trim();
  return textAt(validation, 'message').trim() || `failed expression: ${expression}`;
}

function subjectOf({ policy, binding }: PolicyFailure): string {
  const subject = `ValidatingAdmissionPolicy '${policy.metadata.name ?? ''}'`;
  return binding ? `${subject} with binding '${binding.metadata.name ?? ''}'` : subject;
}

function audit(
  attributes: AdmissionAttributes,
  { message, policy, binding }: PolicyFailure,
  validationActions: readonly string[],
): void {
  const record = {
    message,
    policy: policy.metadata.name,
    binding: binding?.metadata.name,
    validationActions,
  };
  const key = 'validation.policy.admission.k8s.io/validation_failure';
  attributes.annotate(key, JSON.stringify([record]));
}

function denial(attributes: AdmissionAttributes, failure: PolicyFailure): ApiError {
  const { reason = 'Invalid' } = failure;
  const text = `${subjectOf(failure)} denied request: ${failure.message}`;
  const { status, message } = refusal(attributes, text);
  const details = { ...status.details, causes: [{ message: text }] };
  return new ApiError({ code: CODES[reason] ?? 422, reason, message, details });
}
