/** Writes the status of ValidatingAdmissionPolicies: each generation is type-checked once. */
import { ADMISSION_GROUP } from '../../admission';
import { numberAt } from '../../machinery/fields';
import type { BuiltinTypes } from '../../schema';
import { kindOf, type Controller, type ControllerContext } from '../framework';

const POLICIES = kindOf(
  `${ADMISSION_GROUP}/v1`,
  'ValidatingAdmissionPolicy',
  'validatingadmissionpolicies',
);
const APPLY = {
  type: 'apply',
  subresource: 'status',
  fieldManager: 'validatingadmissionpolicy-status',
} as const;

export function policyStatus(
  { client, lister, resources }: ControllerContext,
  { types }: { readonly types: BuiltinTypes },
): Controller {
  return {
    for: POLICIES,
    workers: 1,
    async reconcile(name) {
      const policy = lister(POLICIES).get(name);
      if (policy === undefined) return;
      const { apiVersion, kind } = policy;
      const { generation = 0, resourceVersion } = policy.metadata;
      if ((numberAt(policy, 'status', 'observedGeneration') ?? 0) >= generation) return;
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- keeps startup short
      const { typeWarnings } = require('./type-warnings') as typeof import('./type-warnings');
      const expressionWarnings = typeWarnings(policy, resources.served(), types);
      const typeChecking = expressionWarnings.length === 0 ? {} : { expressionWarnings };
      const status = { observedGeneration: generation, typeChecking };
      const body = { apiVersion, kind, metadata: { name, resourceVersion }, status };
      await client.patch(POLICIES, policy, body, APPLY);
    },
  };
}
