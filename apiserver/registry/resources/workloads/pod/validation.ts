/** Pods and pod templates as a whole (k8s: ValidatePodCreate, ValidatePodTemplateSpec). */
import { objectAt } from '../../../../machinery/fields';
import { annotationErrors, labelErrors } from '../../../../machinery/label-validation';
import type { KubernetesObject } from '../../../../machinery/object';
import {
  all,
  each,
  fields,
  forbidden,
  isUnset,
  misplaced,
  object,
  when,
  type FieldErrors,
} from '../../validation/check';
import { podAnnotationErrors } from './annotations';
import { profileMismatchErrors } from './profile-annotations';
import { trimmedImage } from './spec/containers';
import { perOptions, podOptions } from './spec/options';
import { podSpecErrors } from './spec/pod-spec';

const tokenWithoutAccount = fields({
  serviceAccountToken: forbidden('must not be specified when serviceAccountName is not set'),
});

const specOfPod = all(
  when(
    ({ serviceAccountName }) => isUnset(serviceAccountName),
    fields({
      volumes: each(fields({ projected: fields({ sources: each(tokenWithoutAccount) }) })),
    }),
  ),
  fields({ containers: each(trimmedImage), initContainers: each(trimmedImage) }),
);

const specOfNewPod = all(
  fields({ ephemeralContainers: forbidden('cannot be set on create') }),
  when(
    ({ schedulingGates }) => !isUnset(schedulingGates),
    fields({ nodeName: forbidden('cannot be set until all schedulingGates have been cleared') }),
  ),
);

/** Errors of a pod; `old` is the one that it replaces. */
export function podErrors(pod: KubernetesObject, old?: KubernetesObject): FieldErrors {
  const spec = objectAt(pod, 'spec');
  const errors = [
    ...podAnnotationErrors(pod, 'metadata.annotations'),
    ...podSpecErrors(spec, 'spec', podOptions(old?.['spec']), pod.metadata),
    ...specOfPod(spec, 'spec'),
  ];
  if (old !== undefined) return errors;
  return [...errors, ...specOfNewPod(spec, 'spec'), ...profileMismatchErrors(pod, 'spec')];
}

const specOfTemplate = fields({
  ephemeralContainers: forbidden('ephemeral containers not allowed in pod template'),
});

export const podTemplate = perOptions((options) =>
  all(
    misplaced('metadata', fields({ labels: labelErrors, annotations: annotationErrors })),
    object((template, at) => [
      ...podAnnotationErrors(template, `${at}.annotations`),
      ...podSpecErrors(objectAt(template, 'spec'), `${at}.spec`, options),
      ...profileMismatchErrors(template, `${at}.spec`),
    ]),
    fields({ spec: specOfTemplate }),
  ),
);
