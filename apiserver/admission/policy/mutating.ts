/** Applies the MutatingAdmissionPolicies that are bound to a write, in the order of their names. */
import { CostExceeded } from '../../cel';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import { ApiError, quoted } from '../../machinery/status';
import type { Configurations } from '../dynamic/configurations';
import { meetsConditions } from '../dynamic/match-conditions';
import type { AdmissionRequest } from '../dynamic/request';
import { refusal } from '../plugins/refusal';
import type { Reinvocation } from '../reinvocation';
import {
  bindPolicies,
  convertedView,
  failsClosed,
  type PolicyFailure,
  type PolicyInvocation,
} from './bindings';
import { applyMutation } from './mutation';

/** Returns the mutated object, or rejects with all errors that the failure policies keep. */
export async function applyMutatingPolicies(
  request: AdmissionRequest,
  configurations: Configurations,
  reinvocation: Reinvocation,
): Promise<KubernetesObject | undefined> {
  if (request.object === undefined) return undefined;
  const log = reinvocation.begin('policies', request.object);
  const { invocations, failures } = await bindPolicies(
    request,
    configurations.mutatingadmissionpolicies,
    configurations.mutatingadmissionpolicybindings,
  );
  let hasRun = false;
  for (const invocation of invocations) {
    const { policy, binding, match, inputs } = invocation;
    const view = await convertedView(request, match);
    if (view instanceof Error) {
      const message = `failed to configure policy: ${view.message}`;
      if (failsClosed(policy)) failures.push({ policy, message });
      continue;
    }
    const spec = objectAt(policy, 'spec');
    const owner = {
      name: policy.metadata.name ?? '',
      kind: 'policy',
      type: 'admit',
      spec,
    } as const;
    const fail = ({ message }: Error): void => {
      if (failsClosed(policy)) failures.push({ policy, binding, message, reason: 'Invalid' });
    };
    // The second round evaluates conditions again, even of a policy that it does not reinvoke.
    const isMet = await meetsConditions(owner, request, view, inputs);
    if (isMet instanceof Error) fail(isMet);
    const key = [binding, inputs.params].map((each) => textAt(each, 'metadata', 'name')).join('/');
    if (isMet !== true || !log.shouldInvoke(key)) continue;
    const errors = await applyMutations(request, invocation);
    errors.forEach(fail);
    log.invoked(key, textAt(spec, 'reinvocationPolicy'));
    hasRun ||= errors.length < objectsAt(spec, 'mutations').length;
  }
  if (failures.length > 0) throw denial(request, failures);
  // Unlike a webhook, Kubernetes reinvokes a policy even after its own mutation.
  if (hasRun) log.objectChanged();
  log.output = await request.result();
  return log.output;
}

/** A mutation that fails does not stop the next. */
async function applyMutations(
  request: AdmissionRequest,
  invocation: PolicyInvocation,
): Promise<Error[]> {
  const { metrics, parts } = request;
  const { policy, binding } = invocation;
  const errors: Error[] = [];
  for (const mutation of objectsAt(policy, 'spec', 'mutations')) {
    const startMs = parts.clock.monotonicMs();
    const error = await applyMutation(mutation, request, invocation);
    const labels = [policy.metadata.name ?? '', binding.metadata.name ?? '', errorType(error)];
    metrics.mutations.increment(labels);
    metrics.mutationDuration.observe(labels, (parts.clock.monotonicMs() - startMs) / 1000);
    if (error !== undefined) errors.push(error);
  }
  return errors;
}

function errorType(error: Error | undefined): string {
  if (error === undefined) return 'no_error';
  return error instanceof CostExceeded ? 'out_of_budget' : 'invalid_error';
}

function denial({ attributes }: AdmissionRequest, failures: readonly PolicyFailure[]): ApiError {
  const causes = failures.map(({ policy, binding, message }) => {
    const { name = '' } = policy.metadata;
    const subject = binding
      ? `'${name}' with binding '${binding.metadata.name ?? ''}'`
      : quoted(name);
    return { message: `policy ${subject} denied request: ${message}` };
  });
  return new ApiError({
    code: 403,
    reason: failures[0]?.reason ?? 'Forbidden',
    message: causes[0]?.message ?? '',
    details: { ...refusal(attributes, '').status.details, causes },
  });
}
