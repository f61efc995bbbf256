/** Pairs the policies that match a write with their bindings and parameters. */
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import type { ExpressionInputs } from '../dynamic/expressions';
import { matchResources, selects } from '../dynamic/matching';
import type { AdmissionRequest } from '../dynamic/request';
import type { EquivalentResource } from '../plugin';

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

/** Returns what to evaluate, and the misconfigurations that reject the write. */
export async function bindPolicies(
  request: AdmissionRequest,
  policies: readonly KubernetesObject[],
  allBindings: readonly KubernetesObject[],
): Promise<{ invocations: PolicyInvocation[]; failures: PolicyFailure[] }> {
  const invocations: PolicyInvocation[] = [];
  const failures: PolicyFailure[] = [];
  for (const policy of policies) {
    const spec = objectAt(policy, 'spec');
    const { name } = policy.metadata;
    const bindings = allBindings.filter((each) => textAt(each, 'spec', 'policyName') === name);
    if (bindings.length === 0) continue;
    const match = await matchResources(objectAt(spec, 'matchConstraints'), request);
    if (match === undefined) continue;
    const source = parameterSource(request, spec);
    if (source instanceof Error) {
      failures.push({ policy, message: `failed to configure policy: ${source.message}` });
      continue;
    }
    const variables = objectsAt(spec, 'variables');
    const namespaceObject = await request.namespaceObject();
    for (const binding of bindings) {
      if (!(await matchResources(objectAt(binding, 'spec', 'matchResources'), request))) continue;
      const found = await findParameters(request, source, objectAt(binding, 'spec', 'paramRef'));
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

interface ParameterSource {
  readonly paramKind: JsonObject;
  readonly isNamespaced: boolean;
}

function parameterSource(
  { parts }: AdmissionRequest,
  spec: JsonObject,
): ParameterSource | Error | undefined {
  if (spec['paramKind'] === undefined) return undefined;
  const paramKind = objectAt(spec, 'paramKind');
  const apiVersion = textAt(paramKind, 'apiVersion');
  const kind = textAt(paramKind, 'kind');
  const resource = parts.resourceOfKind(apiVersion, kind);
  if (resource !== undefined) return { paramKind, isNamespaced: resource.isNamespaced };
  const shown = `${apiVersion.includes('/') ? '' : '/'}${apiVersion}, Kind=${kind}`;
  return new Error(`failed to find resource referenced by paramKind: '${shown}'`);
}

async function findParameters(
  request: AdmissionRequest,
  source: ParameterSource | undefined,
  reference: JsonObject,
): Promise<readonly (KubernetesObject | undefined)[] | Error> {
  if (source === undefined || Object.keys(reference).length === 0) return [undefined];
  const namespace = textAt(reference, 'namespace') || request.namespace;
  if (source.isNamespaced && namespace === '') {
    return new Error(
      'cannot use namespaced paramRef in policy binding that matches cluster-scoped resources',
    );
  }
  let all: readonly KubernetesObject[];
  try {
    all = (await request.parts.readParameters(source.paramKind, namespace)) ?? [];
  } catch (error) {
    if (isApiError(error)) return error;
    throw error;
  }
  const name = textAt(reference, 'name');
  const found = all.filter((each) =>
    name === '' ? selects(reference['selector'], each) : each.metadata.name === name,
  );
  if (found.length > 0 || reference['parameterNotFoundAction'] === 'Allow') return found;
  return new Error('no params found for policy binding with `Deny` parameterNotFoundAction');
}
