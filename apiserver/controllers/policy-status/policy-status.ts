/** Writes the status of ValidatingAdmissionPolicies: each generation is type-checked once. */
import { ADMISSION_GROUP } from '../../admission';
import { numberAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import type { BuiltinTypes } from '../../schema';
import type { Controller, ControllerContext } from '../controller';
import { getObject } from '../objects';
import { objectPath } from '../resource-table';
import { WorkQueue } from '../framework';

const POLICIES = { group: ADMISSION_GROUP, version: 'v1', resource: 'validatingadmissionpolicies' };
const FIELD_MANAGER = 'validatingadmissionpolicy-status';

type Dependencies = ControllerContext & { readonly types: BuiltinTypes };

/** The `policy-status` controller. */
export class PolicyStatus implements Controller {
  readonly #dependencies: Dependencies;
  readonly #queue: WorkQueue;

  constructor(dependencies: Dependencies) {
    const { clock, logger } = dependencies;
    this.#dependencies = dependencies;
    const work = (name: string, signal: AbortSignal): Promise<void> => this.#check(name, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: 1, work });
  }

  concerns({ group, resource }: ResourceDefinition): boolean {
    return group === POLICIES.group && resource === POLICIES.resource;
  }

  changed(_resource: ResourceDefinition, policy: KubernetesObject): void {
    if (!isChecked(policy)) this.#queue.add(policy.metadata.name ?? '');
  }

  deleted(): void {
    // Nothing is kept of a policy.
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #check(name: string, signal: AbortSignal): Promise<void> {
    const { client, resources, types } = this.#dependencies;
    const path = objectPath(POLICIES, { name });
    const policy = await getObject(client, path, signal);
    if (policy === undefined || isChecked(policy)) return;
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- keeps startup short
    const { typeWarnings } = require('./type-warnings') as typeof import('./type-warnings');
    const expressionWarnings = typeWarnings(policy, resources.served(), types);
    const { generation, resourceVersion } = policy.metadata;
    const body = {
      apiVersion: policy.apiVersion,
      kind: policy.kind,
      metadata: { name, resourceVersion },
      status: {
        observedGeneration: generation,
        typeChecking: expressionWarnings.length === 0 ? {} : { expressionWarnings },
      },
    };
    const query = { fieldManager: FIELD_MANAGER, force: 'true' };
    await client.send({
      method: 'PATCH',
      patchType: 'apply',
      path: `${path}/status`,
      query,
      body,
      signal,
    });
  }
}

function isChecked(policy: KubernetesObject): boolean {
  const observed = numberAt(policy, 'status', 'observedGeneration') ?? 0;
  return observed >= (policy.metadata.generation ?? 0);
}
