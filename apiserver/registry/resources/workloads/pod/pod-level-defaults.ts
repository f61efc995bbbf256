/** Defaults of a pod's own `resources`, from each other and from its containers. */
import type { FeatureGates } from '../../../../features';
import { amountsJson, amountsOfContainers } from '../../../../machinery/amounts';
import { listAt, objectAt, valueAt } from '../../../../machinery/fields';
import type { JsonObject } from '../../../../machinery/object';
import type { Fill } from '../../defaults/fill';
import { amountOf, isHugePages } from '../../validation/quantities';
import { containerLists } from './container-lists';
import { isPodLevelResource } from './spec/pod-resources';

type Resources = Readonly<Record<'limits' | 'requests', JsonObject>>;

/** Whether a pod spec has a request or a limit of its own. */
export function hasPodLevelAmounts(spec: JsonObject): boolean {
  const { limits, requests } = objectAt(spec, 'resources');
  return limits !== undefined || requests !== undefined;
}

/** Pod-level limits imply requests. */
export const impliedByPodLimits: Fill = (spec) => {
  if (!hasPodLevelAmounts(spec)) return spec;
  const resources = withRequests(spec);
  return Object.keys(resources.limits).length === 0 ? spec : withResources(spec, resources);
};

/**
 * The defaults that follow admission, and so count injected containers. A resource that every
 * container limits also gets a limit: their sum, or the pod's request if that is more.
 */
export function withPodLevelDefaults(spec: JsonObject, gates: FeatureGates): JsonObject {
  if (!gates.isEnabled('PodLevelResourcesFixDefaulting') || !hasPodLevelAmounts(spec)) return spec;
  const { limits, requests } = withRequests(spec);
  const containers = containerLists.flatMap((list) => listAt(spec, list));
  const sums = filterAmounts(
    sumOf(spec, 'limits'),
    (name) =>
      name in requests &&
      containers.every((each) => valueAt(each, 'resources', 'limits', name) !== undefined),
  );
  const larger = filterAmounts(
    requests,
    (name) => name in sums && amountOf(requests[name]) > amountOf(sums[name]),
  );
  return withResources(spec, { requests, limits: { ...sums, ...larger, ...limits } });
}

/** A missing request is that of the containers together, or else the limit. */
function withRequests(spec: JsonObject): Resources {
  const requested = objectAt(spec, 'resources', 'requests');
  const limits = {
    ...filterAmounts(
      sumOf(spec, 'limits'),
      (name) => isHugePages(name) && requested[name] === undefined,
    ),
    ...objectAt(spec, 'resources', 'limits'),
  };
  const requests = {
    ...filterAmounts(limits, isPodLevelResource),
    ...filterAmounts(sumOf(spec, 'requests'), (name) => name === 'cpu' || name === 'memory'),
    ...requested,
  };
  return { limits, requests };
}

function withResources(spec: JsonObject, resources: Resources): JsonObject {
  return { ...spec, resources: { ...objectAt(spec, 'resources'), ...resources } };
}

function sumOf(spec: JsonObject, list: keyof Resources): JsonObject {
  return amountsJson(amountsOfContainers(spec, list));
}

function filterAmounts(amounts: JsonObject, isKept: (name: string) => boolean): JsonObject {
  return Object.fromEntries(Object.entries(amounts).filter(([name]) => isKept(name)));
}
