/** Pod-level resources, which must cover those of the containers (k8s: validatePodResources). */
import type { FeatureGates } from '../../../../../features';
import { amountsAt, amountsOfContainers } from '../../../../../machinery/amounts';
import {
  forbiddenField,
  invalidField,
  unsupportedField,
} from '../../../../../machinery/field-error';
import { listAt } from '../../../../../machinery/fields';
import type { JsonObject } from '../../../../../machinery/object';
import { formatQuantity } from '../../../../../machinery/quantity';
import {
  all,
  collect,
  fields,
  forbidden,
  object,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import {
  isHugePages,
  resourceName,
  resourceRequirements,
  type ResourceNameCheck,
} from '../../../validation/quantities';
import { isWindows } from './operating-system';
import { claimReferenceErrors, podClaimsOf } from './resource-claims';

/** Whether a resource can be set for a pod as a whole. */
export function isPodLevelResource(name: string): boolean {
  return name === 'cpu' || name === 'memory' || isHugePages(name);
}

const podResourceName: ResourceNameCheck = (name, at) => {
  const errors = resourceName(name, at);
  if (errors.length > 0 || isPodLevelResource(name)) return errors;
  return [unsupportedField(at, name, ['cpu', 'hugepages-', 'memory'])];
};

const requirements = all(
  fields({ claims: forbidden('claims may not be set for Resources at pod-level') }),
  resourceRequirements(podResourceName),
);

/** Checks a pod spec's own `resources`. */
export const podResources = (gates: FeatureGates): Check =>
  object((spec, at) => {
    if (spec['resources'] === undefined) return [];
    const path = `${at}.resources`;
    if (isWindows(spec)) return [forbiddenField(path, 'may not be set for a windows pod')];
    return [
      ...requirements(spec['resources'], path),
      ...claimReferenceErrors(spec, at, podClaimsOf(spec)),
      ...aggregateErrors(spec, 'requests', path),
      ...aggregateErrors(spec, 'limits', path),
      // The path is as odd in Kubernetes.
      ...limitErrors(spec, 'containers', (i, name) => `${path}.containers[${i}][${name}].limits`),
      ...(gates.isEnabled('PodLevelResourcesFixInitContainerLimits')
        ? limitErrors(
            spec,
            'initContainers',
            (i, name) => `${at}.initContainers[${i}].resources.limits[${name}]`,
          )
        : []),
    ];
  });

function aggregateErrors(spec: JsonObject, list: 'requests' | 'limits', at: string): FieldErrors {
  const amounts = amountsAt(spec, 'resources', list);
  return collect([...amountsOfContainers(spec, list)], ([name, sum]) => {
    const amount = amounts.get(name);
    const mayOvercommit = list === 'limits' && !isHugePages(name);
    if (mayOvercommit || amount === undefined || amount.nanos >= sum.nanos) return [];
    const bound = `aggregate container ${list} of ${formatQuantity(sum)}`;
    const detail = `must be greater than or equal to ${bound}`;
    return [invalidField(`${at}.${list}[${name}]`, formatQuantity(amount), detail)];
  });
}

function limitErrors(
  spec: JsonObject,
  list: 'containers' | 'initContainers',
  pathOf: (index: number, resource: string) => string,
): FieldErrors {
  const limits = amountsAt(spec, 'resources', 'limits');
  return collect(listAt(spec, list), (container, i) =>
    collect([...amountsAt(container, 'resources', 'limits')], ([name, limit]) => {
      const most = limits.get(name);
      if (most === undefined || limit.nanos <= most.nanos) return [];
      const detail = `must be less than or equal to pod limits of ${formatQuantity(most)}`;
      return [invalidField(pathOf(i, name), formatQuantity(limit), detail)];
    }),
  );
}
