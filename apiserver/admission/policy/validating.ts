/** Evaluates ValidatingAdmissionPolicies, and denies, warns or audits as bindings say (K74). */
import { textsAt } from '../../machinery/fields';
import { ApiError } from '../../machinery/status';
import type { Configurations } from '../dynamic/configurations';
import type { AdmissionRequest } from '../dynamic/request';
import type { AdmissionAttributes } from '../plugin';
import { refusal } from '../plugins/refusal';
import { AuditAnnotations } from './audit-annotations';
import {
  bindPolicies,
  convertedView,
  failsClosed,
  type PolicyFailure,
  type PolicyInvocation,
} from './bindings';
import { decide, type Decisions, type Violation } from './decisions';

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
  const { invocations, failures } = await bindPolicies(
    request,
    configurations.validatingadmissionpolicies,
    configurations.validatingadmissionpolicybindings,
  );
  const audit = new AuditAnnotations();
  let [first] = failures;
  for (const invocation of invocations) {
    const { policy, binding, match } = invocation;
    const view = await convertedView(request, match);
    if (view instanceof Error) {
      const message = `failed to configure binding: failed to convert object version: ${view.message}`;
      if (failsClosed(policy)) first ??= { policy, binding, message };
      continue;
    }
    const denied = enforce(request, invocation, await decide(request, view, invocation), audit);
    if (denied !== undefined) first ??= { ...denied, policy, binding };
  }
  audit.publish(request.attributes);
  if (first !== undefined) throw denial(request.attributes, first);
}

/** Warns, audits and counts. Returns the first violation that denies the write. */
function enforce(
  { attributes, metrics }: AdmissionRequest,
  invocation: PolicyInvocation,
  { violations, annotationErrors, annotations }: Decisions,
  audit: AuditAnnotations,
): Violation | undefined {
  const { policy, binding } = invocation;
  const actions = textsAt(binding, 'spec', 'validationActions');
  let denied: Violation | undefined;
  const take = (action: string, violation: Violation): void => {
    if (action === 'Deny') denied ??= violation;
    if (action === 'Audit') audit.addViolation(binding, violation);
    if (action === 'Warn') {
      attributes.warn(`Validation failed for ${subjectOf(invocation)}: ${violation.message}`);
    }
    const names = [policy, binding].map(({ metadata }) => metadata.name ?? '');
    const errorType = violation.isOutOfBudget ? 'out_of_budget' : 'invalid_error';
    const labels = [...names, errorType, action.toLowerCase()];
    metrics.validations.increment(labels);
    metrics.validationDuration.observe(labels, violation.seconds);
  };
  for (const violation of violations) {
    for (const action of violation.isIgnored ? ['Allow'] : actions) take(action, violation);
  }
  for (const violation of annotationErrors) take('Deny', violation);
  for (const [key, value] of annotations) audit.add(`${policy.metadata.name ?? ''}/${key}`, value);
  return denied;
}

function subjectOf({ policy, binding }: Pick<PolicyFailure, 'binding' | 'policy'>): string {
  const subject = `ValidatingAdmissionPolicy '${policy.metadata.name ?? ''}'`;
  return binding ? `${subject} with binding '${binding.metadata.name ?? ''}'` : subject;
}

function denial(attributes: AdmissionAttributes, failure: PolicyFailure): ApiError {
  const { reason = 'Invalid' } = failure;
  const text = `${subjectOf(failure)} denied request: ${failure.message}`;
  const { status, message } = refusal(attributes, text);
  const details = { ...status.details, causes: [{ message: text }] };
  return new ApiError({ code: CODES[reason] ?? 422, reason, message, details });
}
