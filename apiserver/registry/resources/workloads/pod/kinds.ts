/** Pods and PodTemplates (k8s: registry/core/{pod,podtemplate}). */
import { pathField, type SelectableField } from '../../../../machinery/field-selector';
import { listAt, numberAt, objectAt, textAt, valueAt } from '../../../../machinery/fields';
import type { KubernetesObject } from '../../../../machinery/object';
import type { TablePrinter } from '../../../../machinery/table';
import type { GatedKind } from '../../builtin-kind';
import { dropping } from '../../gated-fields';
import { column, containerCells, labelsText } from '../../printers/columns';
import { isNewGeneration } from '../templates';
import { podDefaults, probeProtocol, templateDefaults } from './defaults';
import { podSpecGatesAt } from './gated-fields';
import { initialStatus, prepareNewPod, preparePod, preparePodStatus } from './prepare';
import { podPrinter } from './printer';
import { podOptions } from './spec/options';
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

/**
 * All addresses, joined by commas; one is usual. Kubernetes never gives this field a value, so a
 * deletion by `status.podIPs=` or `status.podIPs!=ADDRESS` reaches every Pod there.
 */
const podIpsField: SelectableField = {
  name: 'status.podIPs',
  isIndexed: false,
  valueOf: (pod) =>
    listAt(pod, 'status', 'podIPs')
      .map((each) => textAt(each, 'ip'))
      .join(','),
};

/** Describes Pods. */
export const podKind: GatedKind = (gates) => ({
  group: '',
  kind: 'Pod',
  shortNames: ['po'],
  categories: ['all'],
  returnsDeletedObject: true,
  ...(gates.isEnabled('PodGeneration') && { generationFields: ['spec'] }),
  defaults: podDefaults(gates),
  ...(gates.isEnabled('H2CContainerProbe') && { addedDefaults: probeProtocol }),
  initialStatus,
  prepare: (pod, old, context) =>
    old === undefined ? prepareNewPod(pod, context) : preparePod(pod, old, context),
  prepareForStatusUpdate: preparePodStatus,
  validate: (pod, old) => podErrors(gates, pod, old),
  validateUpdate: (pod, old) => podChangeErrors(gates, pod, old),
  validateStatusUpdate: (pod, old) => podStatusErrors(gates, pod, old),
  warnings: (pod, old) =>
    old === undefined
      ? [...hostNameWarnings(pod.metadata, "the Pod's hostname"), ...podWarnings(gates, pod, '')]
      : [],
  statusWarnings: (pod) => podStatusWarnings(gates, pod),
  gracePeriodSeconds,
  parts: { ephemeralcontainers: ephemeralContainersPart, resize: resizePart(gates) },
  unownedFields: { status: ['metadata.deletionTimestamp', 'metadata.ownerReferences'] },
  selectableFields: [
    { ...pathField('spec.nodeName', { isIndexed: true }), isIndexedUpstream: true },
    pathField('spec.host', { path: 'spec.nodeName' }),
    pathField('spec.restartPolicy'),
    pathField('spec.schedulerName'),
    pathField('spec.serviceAccountName'),
    pathField('spec.hostNetwork', { absent: 'false' }),
    pathField('status.phase'),
    pathField('status.podIP'),
    podIpsField,
    pathField('status.nominatedNodeName'),
  ],
  printer: podPrinter(gates),
});

const templatePrinter: TablePrinter = {
  columns: [
    column('Name', 'string', { format: 'name' }),
    column('Containers'),
    column('Images'),
    column('Pod Labels'),
  ],
  cells: (object) => [
    object.metadata.name ?? '',
    ...containerCells(object, 'template', 'spec'),
    labelsText(valueAt(object, 'template', 'metadata', 'labels')),
  ],
};

/** Describes PodTemplates. */
export const podTemplateKind: GatedKind = (gates) => ({
  group: '',
  kind: 'PodTemplate',
  returnsDeletedObject: true,
  generationFields: ['template'],
  defaults: templateDefaults,
  prepare: dropping(podSpecGatesAt('template', 'spec')),
  validate: ({ template }, old) =>
    podTemplate(podOptions(gates, valueAt(old, 'template', 'spec')))(template, 'template'),
  warnings: (object, old) =>
    isNewGeneration(object, old)
      ? podWarnings(gates, objectAt(object, 'template'), 'template')
      : [],
  printer: templatePrinter,
});
