/** Helpers for plugins that mutate new pods. */
import { objectAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import type { AdmissionAttributes } from '../plugin';

/** Whether a pod is about to be created. */
export function isNewPod({ resource, subresource, operation }: AdmissionAttributes): boolean {
  const isPod = resource.group === '' && resource.resource === 'pods' && subresource === '';
  return isPod && operation === 'create';
}

/** The pod with some fields of its spec set. */
export function withSpec(pod: KubernetesObject, fields: JsonObject): KubernetesObject {
  return { ...pod, spec: { ...objectAt(pod, 'spec'), ...fields } };
}
