/**
 * Makes a pod pull its images at every start, so that it cannot use an image that another pod's
 * credentials have brought to the Node (K74).
 */
import { fieldErrorsText, unsupportedField } from '../../machinery/field-error';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { ApiError } from '../../machinery/status';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { withSpec } from './pods';
import { reasonsAsOne, refusal } from './refusal';

const ALWAYS = 'Always';
const CONTAINER_LISTS = ['initContainers', 'containers', 'ephemeralContainers'] as const;

export const alwaysPullImages: AdmissionPlugin = {
  name: 'AlwaysPullImages',
  resources: ['pods'],
  mutate(attributes) {
    const pod = podWithNewImage(attributes);
    return Promise.resolve(pod === undefined ? attributes.object : withAlways(pod));
  },
  /** A webhook or policy may have changed the pod since. */
  validate(attributes) {
    const pod = podWithNewImage(attributes);
    const reasons = (pod === undefined ? [] : policiesOf(pod))
      .filter(([, policy]) => policy !== ALWAYS)
      .map(([path, policy]) => fieldErrorsText([unsupportedField(path, policy, [ALWAYS])]));
    if (reasons.length === 0) return Promise.resolve();
    // Kubernetes joins the refusals into an error that has no status of its own.
    const message = reasonsAsOne(reasons.map((reason) => refusal(attributes, reason).message));
    return Promise.reject(new ApiError({ code: 500, reason: '', message }));
  },
};

/** The policy is immutable, so a pod from before the plugin could otherwise never be updated. */
function podWithNewImage(attributes: AdmissionAttributes): KubernetesObject | undefined {
  const { object, oldObject, subresource } = attributes;
  if (object === undefined || subresource !== '') return undefined;
  if (oldObject === undefined) return object;
  const known = new Set(imagesOf(oldObject));
  return imagesOf(object).every((image) => known.has(image)) ? undefined : object;
}

function imagesOf(pod: KubernetesObject): readonly string[] {
  return CONTAINER_LISTS.flatMap((list) => objectsAt(pod, 'spec', list)).map((container) =>
    textAt(container, 'image'),
  );
}

function policiesOf(pod: KubernetesObject): readonly (readonly [path: string, policy: string])[] {
  const ofContainers = CONTAINER_LISTS.flatMap((list) =>
    objectsAt(pod, 'spec', list).map(
      (each, i) => [`spec.${list}[${i}].imagePullPolicy`, textAt(each, 'imagePullPolicy')] as const,
    ),
  );
  const ofVolumes = objectsAt(pod, 'spec', 'volumes').flatMap((each, i) =>
    each['image'] === undefined
      ? []
      : [[`spec.volumes[${i}].image.pullPolicy`, textAt(each, 'image', 'pullPolicy')] as const],
  );
  return [...ofContainers, ...ofVolumes];
}

function withAlways(pod: KubernetesObject): KubernetesObject {
  const lists: Record<string, readonly JsonObject[]> = {};
  for (const list of CONTAINER_LISTS) {
    lists[list] = objectsAt(pod, 'spec', list).map((each) => ({
      ...each,
      imagePullPolicy: ALWAYS,
    }));
  }
  lists['volumes'] = objectsAt(pod, 'spec', 'volumes').map((each) =>
    each['image'] === undefined
      ? each
      : { ...each, image: { ...objectAt(each, 'image'), pullPolicy: ALWAYS } },
  );
  const present = Object.entries(lists).filter(([, items]) => items.length > 0);
  return withSpec(pod, Object.fromEntries(present));
}
