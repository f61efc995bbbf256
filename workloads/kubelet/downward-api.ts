/** The values of `fieldRef` and `resourceFieldRef`. Pure. */
import type { Container, Node, Pod, ResourceFieldSelector } from '../../apiserver/controllers';
import { textAt } from '../../apiserver/machinery/fields';
import { goQuote } from '../../apiserver/machinery/go-quote';
import { parseQuantity } from '../../apiserver/machinery/quantity';

/** A Pod on its Node. */
export interface Placement {
  readonly pod: Pod;
  readonly node: Node | undefined;
}

const MAP_FIELD = /^metadata\.(labels|annotations)(?:\['(.*)'\])?$/s;

/** Validation has limited the paths to those that a kubelet knows. */
export function fieldValue(pod: Pod, path: string): string {
  if (path === 'status.podIPs' || path === 'status.hostIPs') {
    const addresses = path === 'status.podIPs' ? pod.status.podIPs : pod.status.hostIPs;
    return (addresses ?? []).map(({ ip }) => ip).join(',');
  }
  const [, field, key] = MAP_FIELD.exec(path) ?? [];
  if (field === undefined) return textAt(pod, ...path.split('.'));
  const map = new Map(Object.entries(pod.metadata[field as 'labels' | 'annotations'] ?? {}));
  if (key !== undefined) return map.get(key) ?? '';
  return [...map.keys()]
    .sort()
    .map((name) => `${name}=${goQuote(map.get(name) ?? '')}`)
    .join('\n');
}

/** Rounded up to a multiple of the divisor. A missing limit is the Pod's, or else the Node's. */
export function resourceValue(
  { pod, node }: Placement,
  { containerName, resource, divisor }: ResourceFieldSelector,
  own?: Container,
): string {
  const { initContainers = [], containers } = pod.spec;
  const container = [...initContainers, ...containers].find(({ name }) => name === containerName);
  const { requests, limits } = (container ?? own)?.resources ?? {};
  const name = resource.slice(resource.indexOf('.') + 1);
  const candidates = resource.startsWith('limits.')
    ? [limits, pod.spec.resources?.limits, node?.status.allocatable]
    : [requests];
  const nanos = candidates.map((each) => nanosOf(each?.[name])).find((each) => each > 0n) ?? 0n;
  const unit = nanosOf(divisor) || nanosOf('1');
  return String((nanos + unit - 1n) / unit);
}

function nanosOf(quantity = '0'): bigint {
  return parseQuantity(quantity)?.nanos ?? 0n;
}
