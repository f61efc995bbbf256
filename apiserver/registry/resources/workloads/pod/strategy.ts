/** Pods and PodTemplates (k8s: registry/core/{pod,podtemplate}). */
import { numberAt, objectAt, textAt } from '../../../../machinery/fields';
import type { KubernetesObject } from '../../../../machinery/object';
import { dropGatedPodFields, dropping, podSpecGatesAt } from '../gated-fields';
import { isNewGeneration, type WorkloadRules } from '../rules';
import { podDefaults, templateDefaults } from './defaults';
import { prepareNewPod, preparePodStatus } from './prepare';
import { ephemeralContainersPart } from './subresources/ephemeral-containers';
import { resizePart } from './subresources/resize';
import { podStatusErrors, podStatusWarnings } from './subresources/status';
import { podChangeErrors } from './update';
import { podErrors, podTemplate } from './validation';
import { hostNameWarnings, podWarnings } from './warnings/pod-warnings';

/** A pod that is unscheduled or finished gets no grace period (k8s: CheckGracefulDelete). */
function gracePeriodSeconds(pod: KubernetesObject, requested: number | undefined): number {
  const phase = textAt(pod, 'status', 'phase');
  if (textAt(pod, 'spec', 'nodeName') === '') return 0;
  if (phase === 'Failed' || phase === 'Succeeded') return 0;
  const wanted = requested ?? numberAt(pod, 'spec', 'terminationGracePeriodSeconds') ?? 30;
  return wanted < 0 ? 1 : wanted;
}

/** The defaults, validation, warnings and graceful deletion of Pods. */
export const pods: WorkloadRules = {
  defaults: podDefaults,
  prepareForCreate: prepareNewPod,
  prepareForUpdate: (pod, old) => dropGatedPodFields({ ...pod, status: old['status'] }, old),
  prepareForStatusUpdate: preparePodStatus,
  validate: podErrors,
  validateUpdate: podChangeErrors,
  validateStatusUpdate: podStatusErrors,
  warnings: (pod, old) =>
    old === undefined
      ? [...hostNameWarnings(pod.metadata, "the Pod's hostname"), ...podWarnings(pod, '')]
      : [],
  statusWarnings: podStatusWarnings,
  gracePeriodSeconds,
  parts: { ephemeralcontainers: ephemeralContainersPart, resize: resizePart },
};

/** The defaults, validation and warnings of PodTemplates. */
export const podTemplates: WorkloadRules = {
  defaults: templateDefaults,
  prepare: dropping(podSpecGatesAt('template', 'spec')),
  validate: ({ template }) => podTemplate(template, 'template'),
  warnings: (object, old) =>
    isNewGeneration(object, old) ? podWarnings(objectAt(object, 'template'), 'template') : [],
};
