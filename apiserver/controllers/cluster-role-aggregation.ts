/**
 * Fills each ClusterRole that has an `aggregationRule` with the rules of the roles that it selects
 * by label (K72). This is how `admin`, `edit` and `view` are extended.
 */
import { sameJson } from '../machinery/json';
import {
  CLUSTER_ROLES,
  keyOf,
  selectorMatcher,
  watchChanges,
  type ClusterRole,
  type Controller,
  type ControllerContext,
  type PolicyRule,
} from './framework';

export function clusterRoleAggregation({ client, lister }: ControllerContext): Controller {
  const roles = lister(CLUSTER_ROLES);
  const aggregated = roles.index('aggregated', (role) => (role.aggregationRule ? [''] : []));
  return {
    // Any aggregated role may select the one that changed.
    watches: [watchChanges(CLUSTER_ROLES, () => aggregated('').map(keyOf))],
    workers: 1,
    async reconcile(name) {
      const role = roles.get(name);
      if (role?.aggregationRule === undefined) return;
      const rules = aggregatedRules(role, roles.all());
      if (sameJson(role.rules ?? [], rules)) return;
      const { resourceVersion } = role.metadata;
      await client.patch(CLUSTER_ROLES, role, { metadata: { resourceVersion }, rules });
    },
  };
}

/** The rules of all selected roles, ordered by role name and deduplicated. */
function aggregatedRules(role: ClusterRole, roles: readonly ClusterRole[]): readonly PolicyRule[] {
  const selectors = role.aggregationRule?.clusterRoleSelectors?.map(selectorMatcher) ?? [];
  const selected = roles
    .filter((each) => each !== role && selectors.some((matches) => matches(each.metadata.labels)))
    .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  const rules: PolicyRule[] = [];
  for (const found of selected.flatMap((each) => each.rules ?? [])) {
    if (!rules.some((known) => sameJson(known, found))) rules.push(found);
  }
  return rules;
}
