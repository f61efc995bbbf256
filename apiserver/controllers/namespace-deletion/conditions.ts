/** Computes the status conditions that explain what blocks a namespace's deletion (K87). Pure. */
import { isJsonObject, sameJson } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { RemainingContent } from './remaining-content';

/**
 * A condition's status, reason and message, worded as in Kubernetes since users search for them.
 */
type Finding = readonly [status: 'True' | 'False', reason: string, message: string];

const REMOVED: Finding = ['False', 'ContentRemoved', 'All content successfully removed'];

function findings(remaining: RemainingContent): Readonly<Record<string, Finding>> {
  const { resources, finalizers, failures } = remaining;
  const held = listed(resources, (name, count) => `${name} has ${count} resource instances`);
  const holders = listed(finalizers, (name, count) => `${name} in ${count} resource instances`);
  const failed =
    `Failed to delete all resource types, ${failures.length} remaining: ` +
    failures.toSorted().join(', ');
  return {
    NamespaceDeletionDiscoveryFailure: discoveryFinding(remaining.undiscovered),
    NamespaceDeletionGroupVersionParsingFailure: [
      'False',
      'ParsedGroupVersions',
      'All legacy kube types successfully parsed',
    ],
    NamespaceDeletionContentFailure:
      failures.length > 0
        ? ['True', 'ContentDeletionFailed', failed]
        : [
            'False',
            'ContentDeleted',
            'All content successfully deleted, may be waiting on finalization',
          ],
    NamespaceContentRemaining:
      held === ''
        ? REMOVED
        : ['True', 'SomeResourcesRemain', `Some resources are remaining: ${held}`],
    NamespaceFinalizersRemaining:
      holders === ''
        ? ['False', 'ContentHasNoFinalizers', 'All content-preserving finalizers finished']
        : [
            'True',
            'SomeFinalizersRemain',
            `Some content in the namespace has finalizers remaining: ${holders}`,
          ],
  };
}

function discoveryFinding(undiscovered: readonly string[]): Finding {
  if (undiscovered.length === 0) {
    return ['False', 'ResourcesDiscovered', 'All resources successfully discovered'];
  }
  const stale = undiscovered.map((each) => `${each}: stale GroupVersion discovery: ${each}`).sort();
  const message =
    `Discovery failed for some groups, ${stale.length} failing: ` +
    `unable to retrieve the complete list of server APIs: ${stale.join(', ')}`;
  return ['True', 'DiscoveryFailed', message];
}

/** An item of `status.conditions`; the API server has checked the types. */
interface Condition extends JsonObject {
  readonly type: string;
  readonly status: string;
  readonly lastTransitionTime: string;
  readonly reason: string;
  readonly message: string;
}

/** The namespace with updated conditions; undefined if they are already current. */
export function withConditions(
  namespace: KubernetesObject,
  remaining: RemainingContent,
  now: string,
): KubernetesObject | undefined {
  const status = isJsonObject(namespace['status']) ? namespace['status'] : {};
  const known = (
    Array.isArray(status['conditions']) ? status['conditions'] : []
  ) as readonly Condition[];
  const conditions = Object.entries(findings(remaining)).map(([type, finding]): Condition => {
    const [isSo, reason, message] = finding;
    const old = known.find((each) => each.type === type);
    const lastTransitionTime = old?.status === isSo ? old.lastTransitionTime : now;
    return { type, status: isSo, lastTransitionTime, reason, message };
  });
  if (conditions.every((each) => known.some((old) => sameJson(old, each)))) return undefined;
  const others = known.filter((each) => !OWN_TYPES.has(each.type));
  return { ...namespace, status: { ...status, conditions: [...others, ...conditions] } };
}

const OWN_TYPES: ReadonlySet<string> = new Set(Object.keys(findings(new RemainingContent())));

/** Sorted, so that the same content gives the same text. */
function listed(
  counts: ReadonlyMap<string, number>,
  say: (name: string, count: number) => string,
): string {
  return [...counts]
    .map(([name, count]) => say(name, count))
    .sort()
    .join(', ');
}
