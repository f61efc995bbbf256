/**
 * Kubernetes allocates the addresses and ports of an updated Service before it validates the
 * Service, so these errors hide all others. k8s: allocateUpdate in core/service/storage.
 */
import type { FeatureGates } from '../../../../features';
import { numberAt, objectsAt, textAt } from '../../../../machinery/fields';
import type { KubernetesObject } from '../../../../machinery/object';
import { ApiError } from '../../../../machinery/status';
import { nodePorts } from './ranges';
import { invalidService, ipFieldValidation } from './validation';

/** Throws if the IP fields are invalid, or if two ports have one node port. */
export function checkAllocatable(
  gates: FeatureGates,
  service: KubernetesObject,
  old: KubernetesObject,
): void {
  const errors = ipFieldValidation(gates)(service, old);
  if (errors.length > 0) throw invalidService(service, errors);
  const repeated = repeatedNodePort(service);
  if (repeated === undefined) return;
  throw new ApiError({ code: 500, reason: '', message: `duplicate nodePort: {${repeated}}` });
}

function repeatedNodePort(service: KubernetesObject): string | undefined {
  if (!['NodePort', 'LoadBalancer'].includes(textAt(service, 'spec', 'type'))) return undefined;
  const seen = new Set<string>();
  for (const port of objectsAt(service, 'spec', 'ports')) {
    const number = numberAt(port, 'nodePort') ?? 0;
    // The allocation of that port fails first.
    if (number !== 0 && (number < nodePorts.lowest || number > nodePorts.last)) return undefined;
    const pair = `${textAt(port, 'protocol')} ${number}`;
    if (number !== 0 && seen.has(pair)) return pair;
    seen.add(pair);
  }
  return undefined;
}
