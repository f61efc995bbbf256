/**
 * Fills each ClusterRole that has an `aggregationRule` with the rules of the roles that it selects
 * by label (K72). This is how `admin`, `edit` and `view` are extended.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import { isJsonObject, sameJson } from '../machinery/json';
import { labelsSatisfy } from '../machinery/label-selector';
import { requirementsOf } from '../machinery/match-labels';
import type { Json, KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from '../registry';
import type { Controller } from './controller';
import { WorkQueue } from './framework';

/** Dependencies of the `cluster-role-aggregation` controller. */
export interface ClusterRoleAggregationOptions {
  readonly client: Loopback;
  readonly clock: Clock;
  readonly logger: Logger;
}

const CLUSTER_ROLES = '/apis/rbac.authorization.k8s.io/v1/clusterroles';

/** The `cluster-role-aggregation` controller. */
export class ClusterRoleAggregation implements Controller {
  readonly #client: Loopback;
  readonly #queue: WorkQueue;
  readonly #roles = new Map<string, KubernetesObject>();

  constructor({ client, clock, logger }: ClusterRoleAggregationOptions) {
    this.#client = client;
    const work = (name: string, signal: AbortSignal): Promise<void> => this.#fill(name, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: 1, work });
  }

  concerns({ resource }: ResourceDefinition): boolean {
    return resource === 'clusterroles';
  }

  changed(_resource: ResourceDefinition, role: KubernetesObject): void {
    this.#roles.set(role.metadata.name ?? '', role);
    this.#lookAgain();
  }

  deleted(_resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    this.#roles.delete(metadata.name ?? '');
    this.#lookAgain();
  }

  listed(_resource: ResourceDefinition, uids: ReadonlySet<string>): void {
    for (const [name, { metadata }] of this.#roles) {
      if (!uids.has(metadata.uid ?? '')) this.#roles.delete(name);
    }
    this.#lookAgain();
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  /** Queues every aggregated role, since any of them may select the changed one. */
  #lookAgain(): void {
    for (const [name, role] of this.#roles) if (isAggregated(role)) this.#queue.add(name);
  }

  async #fill(name: string, signal: AbortSignal): Promise<void> {
    const role = this.#roles.get(name);
    if (role === undefined) return;
    const rules = aggregatedRules(role, [...this.#roles.values()]);
    if (sameJson(role['rules'] ?? [], rules)) return;
    const { resourceVersion = '' } = role.metadata;
    const body = { metadata: { resourceVersion }, rules };
    const path = `${CLUSTER_ROLES}/${encodeURIComponent(name)}`;
    await this.#client.send({ method: 'PATCH', path, body, signal });
  }
}

function isAggregated(role: KubernetesObject): boolean {
  return isJsonObject(role['aggregationRule']);
}

/** The rules of all selected roles, ordered by role name and deduplicated. */
function aggregatedRules(
  role: KubernetesObject,
  roles: readonly KubernetesObject[],
): readonly Json[] {
  const rule = isJsonObject(role['aggregationRule']) ? role['aggregationRule'] : {};
  const selectors = listOf(rule['clusterRoleSelectors']).map(requirementsOf);
  const nameOf = ({ metadata }: KubernetesObject): string => metadata.name ?? '';
  const selected = roles
    .filter(
      (each) =>
        nameOf(each) !== nameOf(role) &&
        selectors.some((selector) =>
          selector?.every((term) => labelsSatisfy(each.metadata.labels ?? {}, term)),
        ),
    )
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const rules: Json[] = [];
  for (const found of selected.flatMap((each) => listOf(each['rules']))) {
    if (!rules.some((known) => sameJson(known, found))) rules.push(found);
  }
  return rules;
}

function listOf(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? (value as readonly Json[]) : [];
}
