/** Finds the ports at which the API server calls a Pod: those of webhooks and APIServices. */
import { numberAt, objectAt, objectsAt, textAt } from '../../../apiserver/machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../apiserver/machinery/object';

/** The ports of `pod` that the `objects` lead to through a Service among them. */
export function servedPorts(pod: JsonObject, objects: readonly KubernetesObject[]): number[] {
  const namespace = textAt(pod, 'metadata', 'namespace');
  const labels = objectAt(pod, 'metadata', 'labels');
  const references = objects
    .flatMap(serviceReferences)
    .filter((reference) => reference['namespace'] === namespace);
  const targets = objects.flatMap(({ kind, metadata, spec }) => {
    if (kind !== 'Service' || (metadata.namespace || 'default') !== namespace) return [];
    const selector = Object.entries(objectAt(spec, 'selector'));
    if (selector.length === 0 || selector.some(([key, value]) => labels[key] !== value)) return [];
    const isCalled = ({ port }: JsonObject): boolean =>
      references.some((each) => each['name'] === metadata.name && (each['port'] ?? 443) === port);
    return objectsAt(spec, 'ports')
      .filter(isCalled)
      .map(({ port, targetPort = port }) => targetPort);
  });
  const named = objectsAt(pod, 'spec', 'containers').flatMap((each) => objectsAt(each, 'ports'));
  const ports = targets.map((target) =>
    typeof target === 'number'
      ? target
      : numberAt(
          named.find(({ name }) => name === target),
          'containerPort',
        ),
  );
  return [...new Set(ports)].filter((port) => port !== undefined);
}

function serviceReferences(object: KubernetesObject): readonly JsonObject[] {
  if (object.kind === 'APIService') return [objectAt(object, 'spec', 'service')];
  const webhooks = [
    ...objectsAt(object, 'webhooks'),
    objectAt(object, 'spec', 'conversion', 'webhook'),
  ];
  return webhooks.map((webhook) => objectAt(webhook, 'clientConfig', 'service'));
}
