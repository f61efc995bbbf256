/** Pairs the policies that match a write with their bindings and parameters. */
import { objectAt, objectsAt, textAt, withoutFields } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { candidateLookup } from '../dynamic/candidates';
import type { ExpressionInputs } from '../dynamic/expressions';
import { matchResources } from '../dynamic/matching';
import type { AdmissionRequest, RequestView } from '../dynamic/request';
import type { EquivalentResource } from '../plugin';
import { Parameters } from './parameters';

/** One evaluation of a policy: for one binding and one parameter object. */
export interface PolicyInvocation {
  readonly policy: KubernetesObject;
  readonly binding: KubernetesObject;
  readonly match: EquivalentResource;
  readonly inputs: ExpressionInputs;
}

/** Why a policy rejects a write. */
export interface PolicyFailure {
  readonly policy: KubernetesObject;
  /** Absent if the policy itself is misconfigured. */
  readonly binding?: KubernetesObject;
  readonly message: string;
  /** The reason of the Status, if it is not the default. */
  readonly reason?: string;
}

/** Whether an error in a policy rejects the write. */
export function failsClosed(policy: KubernetesObject): boolean {
  return textAt(policy, 'spec', 'failurePolicy') !== 'Ignore';
}

const candidatePolicies = candidateLookup(
  (policies) => policies,
  (policy) => objectsAt(policy, 'spec', 'matchConstraints', 'resourceRules'),
);

/** Returns what to evaluate, and the misconfigurations that reject the write. */
export async function bindPolicies(
  request: AdmissionRequest,
  policies: readonly KubernetesObject[],
  allBindings: readonly KubernetesObject[],
): Promise<{ invocations: PolicyInvocation[]; failures: PolicyFailure[] }> {
  const invocations: PolicyInvocation[] = [];
  const failures: PolicyFailure[] = [];
  const bindingsByPolicy = indexByPolicy(allBindings);
  const parameters = new Parameters(request);
  for (const [, policy] of candidatePolicies(policies, request.attributes)) {
    const spec = objectAt(policy, 'spec');
    const bindings = bindingsByPolicy.get(policy.metadata.name ?? '');
    if (bindings === undefined) continue;
    const match = await matchResources(objectAt(spec, 'matchConstraints'), request);
    if (match === undefined) continue;
    const source = parameters.sourceOf(policy);
    if (source instanceof Error) {
      failures.push({ policy, message: `failed to configure policy: ${source.message}` });
      continue;
    }
    const variables = objectsAt(spec, 'variables');
    const namespaceObject = visiblePart(await request.namespaceObject());
    for (const binding of bindings) {
      if (!(await matchResources(objectAt(binding, 'spec', 'matchResources'), request))) continue;
      const found = await parameters.of(binding, source);
      if (found instanceof Error) {
        failures.push({
          policy,
          binding,
          message: `failed to configure binding: ${found.message}`,
        });
        continue;
      }
      for (const params of found) {
        invocations.push({
          policy,
          binding,
          match,
          inputs: { params, variables, namespaceObject },
        });
      }
    }
  }
  return { invocations, failures: failures.filter(({ policy }) => failsClosed(policy)) };
}

/** The write in a policy's version. The failure policy covers a conversion that fails. */
export async function convertedView(
  request: AdmissionRequest,
  match: EquivalentResource,
): Promise<RequestView | Error> {
  try {
    return await request.view(match);
  } catch (error) {
    if (isApiError(error) && error.status.code === 500) return error;
    throw error;
  }
}

/** What `namespaceObject` shows of a Namespace. */
function visiblePart(namespace: KubernetesObject | undefined): KubernetesObject | undefined {
  if (namespace === undefined) return undefined;
  const metadata = withoutFields(namespace.metadata, 'managedFields', 'ownerReferences');
  return { ...withoutFields(namespace, 'apiVersion', 'kind'), metadata };
}

type BindingIndex = ReadonlyMap<string, readonly KubernetesObject[]>;

/** One index for each snapshot of the configurations. */
const indexes = new WeakMap<readonly KubernetesObject[], BindingIndex>();

function indexByPolicy(bindings: readonly KubernetesObject[]): BindingIndex {
  return indexes.getOrInsertComputed(bindings, () =>
    Map.groupBy(bindings, (binding) => textAt(binding, 'spec', 'policyName')),
  );
}
