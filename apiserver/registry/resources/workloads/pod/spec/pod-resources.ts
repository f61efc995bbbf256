/**
 * What a pod asks for as a whole must have room for what its containers ask for. k8s:
 * validatePodResourceConsistency.
 */
import { amountsAt, amountsOfContainers, type Amounts } from '../../../../../machinery/amounts';
import { invalidField, unsupportedField } from '../../../../../machinery/field-error';
import type { JsonObject } from '../../../../../machinery/object';
import { formatQuantity } from '../../../../../machinery/quantity';
import { listAt, valueAt } from '../../../fields';
import type { FieldErrors } from '../../../validation/check';

const SUPPORTED = ['cpu', 'hugepages-', 'memory'];

/** What is wrong with the resources of a pod's spec itself. */
export function wholePodErrors(spec: JsonObject, at: string): FieldErrors {
  if (valueAt(spec, 'resources') === undefined) return [];
  const path = `${at}.resources`;
  const [requests, limits] = ['requests', 'limits'].map((each) =>
    amountsAt(spec, 'resources', each),
  );
  return [
    ...unsupported(requests, `${path}.requests`),
    ...unsupported(limits, `${path}.limits`),
    ...[...amountsOfContainers(spec, 'requests')].sort().flatMap(([name, sum]) => {
      const request = requests?.get(name);
      if (request === undefined || request.nanos >= sum.nanos) return [];
      const detail = `must be greater than or equal to aggregate container requests of`;
      const text = `${detail} ${formatQuantity(sum)}`;
      return [invalidField(`${path}.requests[${name}]`, formatQuantity(request), text)];
    }),
    ...listAt(spec, 'containers').flatMap((container, i) =>
      [...amountsAt(container, 'resources', 'limits')].sort().flatMap(([name, limit]) => {
        const most = limits?.get(name);
        if (most === undefined || limit.nanos <= most.nanos) return [];
        const detail = `must be less than or equal to pod limits of ${formatQuantity(most)}`;
        // The path is as odd in Kubernetes.
        const place = `${path}.containers[${String(i)}][${name}].limits`;
        return [invalidField(place, formatQuantity(limit), detail)];
      }),
    ),
  ];
}

function unsupported(amounts: Amounts | undefined, at: string): FieldErrors {
  return [...(amounts?.keys() ?? [])]
    .filter((name) => !SUPPORTED.includes(name) && !name.startsWith('hugepages-'))
    .map((name) => unsupportedField(`${at}[${name}]`, name, SUPPORTED));
}
