/**
 * Fills each ClusterRole that has an `aggregationRule` with the rules of the roles that it selects
 * by label (K72). This is how `admin`, `edit` and `view` are extended.
 */
import { canonicalJson, sameJson } from '../machinery/json';
import {
  CLUSTER_ROLES,
  keyOf,
  selectorMatcher,
  watch,
  type ClusterRole,
  type Controller,
  type ControllerContext,
  type PolicyRule,
} from './framework';

export function clusterRoleAggregation({ client, lister }: ControllerContext): Controller {
  const roles = lister(CLUSTER_ROLES);
  const aggregated = roles.index('aggregated', (role) => (role.aggregationRule ? [''] : []));
  return {
    watches: [
      watch(CLUSTER_ROLES, (changed) =>
        aggregated('')
          .filter((role) => keyOf(role) === keyOf(changed) || selectorOf(role)(changed))
          .map(keyOf),
      ),
    ],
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
  const selects = selectorOf(role);
  const selected = roles
    .filter((each) => each !== role && selects(each))
    .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  const rules = new Map<string, PolicyRule>();
  for (const each of selected) {
    for (const [text, rule] of rulesByText(each)) rules.set(text, rule);
  }
  return [...rules.values()];
}

/** Every change of one role makes its aggregators read all their other roles again. */
const knownRules = new WeakMap<ClusterRole, ReadonlyMap<string, PolicyRule>>();

function rulesByText(role: ClusterRole): ReadonlyMap<string, PolicyRule> {
  return knownRules.getOrInsertComputed(
    role,
    () => new Map(role.rules?.map((it) => [canonicalJson(it), it])),
  );
}

/** Whether an aggregated role selects another. */
function selectorOf({ aggregationRule }: ClusterRole): (other: ClusterRole) => boolean {
  const selectors = aggregationRule?.clusterRoleSelectors?.map(selectorMatcher) ?? [];
  return ({ metadata }) => selectors.some((matches) => matches(metadata.labels));
}
