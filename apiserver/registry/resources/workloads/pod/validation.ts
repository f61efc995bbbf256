/** Pods and pod templates as a whole (k8s: ValidatePodCreate, ValidatePodTemplateSpec). */
import type { FeatureGates } from '../../../../features';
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
export function podErrors(
  gates: FeatureGates,
  pod: KubernetesObject,
  old?: KubernetesObject,
): FieldErrors {
  const spec = objectAt(pod, 'spec');
  const errors = [
    ...podAnnotationErrors(pod, 'metadata.annotations'),
    ...podSpecErrors(spec, 'spec', podOptions(gates, old?.['spec']), pod.metadata),
    ...specOfPod(spec, 'spec'),
  ];
  if (old !== undefined) return errors;
  return [...errors, ...specOfNewPod(spec, 'spec'), ...profileMismatchErrors(pod, 'spec')];
}

const specOfTemplate = fields({
  ephemeralContainers: forbidden('ephemeral containers not allowed in pod template'),
});

/** The labels and annotations of a template. */
export const podTemplateMetadata = all(
  misplaced('metadata', fields({ labels: labelErrors, annotations: annotationErrors })),
  object((template, at) => podAnnotationErrors(template, `${at}.annotations`)),
);

export const podTemplate = perOptions((options) =>
  all(
    podTemplateMetadata,
    object((template, at) => [
      ...podSpecErrors(objectAt(template, 'spec'), `${at}.spec`, options),
      ...profileMismatchErrors(template, `${at}.spec`),
    ]),
    fields({ spec: specOfTemplate }),
  ),
);
