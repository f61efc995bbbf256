/**
 * Who is ended first when a node runs out of memory (k8s: ComputePodQOS). Guaranteed if every
 * container has limits for CPU and memory that its requests equal, BestEffort if none asks for
 * anything, else Burstable. Resources of the whole pod stand for those of its containers.
 */
import { listAt, objectAt } from '../../../../machinery/fields';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';

const RESOURCES = ['cpu', 'memory'];

/** The class of a pod. */
export function qualityOfService(pod: KubernetesObject): string {
  const whole = requirementsOf(pod['spec']);
  const isOfPod = RESOURCES.some((name) => whole.requests[name] !== undefined);
  const each = isOfPod
    ? [whole]
    : [...listAt(pod, 'spec', 'containers'), ...listAt(pod, 'spec', 'initContainers')].map(
        requirementsOf,
      );
  const asks = each.flatMap(({ limits, requests }) =>
    RESOURCES.map((name) => ({ limit: amountOf(limits[name]), request: amountOf(requests[name]) })),
  );
  if (asks.every(({ request }) => request === undefined)) return 'BestEffort';
  const isGuaranteed = asks.every(({ limit, request }) => limit !== undefined && limit === request);
  return isGuaranteed ? 'Guaranteed' : 'Burstable';
}

/** What is not requested is requested up to its limit. */
function requirementsOf(asking: Json | undefined): { limits: JsonObject; requests: JsonObject } {
  const limits = objectAt(asking, 'resources', 'limits');
  return { limits, requests: { ...limits, ...objectAt(asking, 'resources', 'requests') } };
}

/** k8s: to ask for zero is to ask for nothing. */
function amountOf(quantity: Json | undefined): Json | undefined {
  return quantity === '0' ? undefined : quantity;
}
