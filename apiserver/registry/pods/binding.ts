/** The `binding` subresource, through which a scheduler assigns a pod to a node (K46). Pure. */
import type { FeatureGates } from '../../features';
import { fieldErrorsText, requiredField, unsupportedField } from '../../machinery/field-error';
import { objectAt, withoutFields } from '../../machinery/fields';
import { isJsonArray, isJsonObject } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { ApiError, conflict, invalid } from '../../machinery/status';
import { withMetadata } from '../object-meta';
import { checkUid, failedPrecondition, storageConflict } from '../preconditions';
import type { ResourceDefinition } from '../resource';
import { dnsSubdomain } from '../resources/validation/formats';
import { annotationChangeErrors } from '../resources/workloads/pod/annotations';
import { templateMetadata } from '../resources/workloads/template-metadata';
import { withStatusCondition } from './conditions';

/** Rejects a Binding without a named node, or with bad metadata, with Kubernetes' bare 500. */
export function checkBinding(binding: KubernetesObject, gates: FeatureGates): void {
  const target = isJsonObject(binding['target']) ? binding['target'] : {};
  const { kind = '', name = '' } = target;
  const isNode = kind === '' || kind === 'Node';
  const checksName = isNode && name !== '' && gates.isEnabled('BindingNameValidation');
  const errors = [
    ...(isNode ? [] : [unsupportedField('target.kind', kind, ['Node', '<empty>'])]),
    ...(name === '' ? [requiredField('target.name', '')] : []),
    ...(checksName ? dnsSubdomain(name, 'target.name') : []),
    ...(gates.isEnabled('BindingMetadataValidation')
      ? templateMetadata(
          { labels: binding.metadata.labels, annotations: binding.metadata.annotations },
          'metadata',
        )
      : []),
  ];
  if (errors.length === 0) return;
  throw new ApiError({ code: 500, reason: '', message: fieldErrorsText(errors) });
}

/** A Binding's uid and resourceVersion, if it has them, must be those of the pod. */
export function checkBindingPreconditions(
  definition: ResourceDefinition,
  pod: KubernetesObject,
  binding: KubernetesObject,
): void {
  const { name = '', namespace = '', resourceVersion: stored = '' } = pod.metadata;
  checkUid({ definition }, { namespace }, name, binding, pod);
  const { resourceVersion = stored } = binding.metadata;
  if (resourceVersion === stored) return;
  const why = failedPrecondition('ResourceVersion', resourceVersion, stored);
  throw storageConflict({ definition }, { namespace }, name, why);
}

/** The pod assigned to its node. Fails as Conflict if it is already bound or being deleted. */
export function bound(
  pod: KubernetesObject,
  binding: KubernetesObject,
  now: string,
  gates: FeatureGates,
): KubernetesObject {
  const { name = '', deletionTimestamp, annotations, labels } = pod.metadata;
  const spec = isJsonObject(pod['spec']) ? pod['spec'] : {};
  const refuse = (why: string): Error =>
    conflict({ group: '', resource: 'pods/binding' }, name, `pod ${name} ${why}`);
  if (deletionTimestamp !== undefined) {
    throw refuse('is being deleted, cannot be assigned to a host');
  }
  const { nodeName = '', schedulingGates } = spec;
  if (nodeName !== '') throw refuse(`is already assigned to node ${JSON.stringify(nodeName)}`);
  if (isJsonArray(schedulingGates) && schedulingGates.length > 0) {
    throw refuse('has non-empty .spec.schedulingGates');
  }
  const target = binding['target'] as JsonObject;
  const metadata = {
    annotations: { ...annotations, ...binding.metadata.annotations },
    labels: {
      ...labels,
      ...(gates.isEnabled('PodTopologyLabelsAdmission') && binding.metadata.labels),
    },
  };
  if (gates.isEnabled('BindingMetadataValidation')) {
    const errors = annotationChangeErrors(withMetadata(pod, metadata), pod);
    const causes = errors.map((each) => ({ ...each }));
    if (causes.length > 0) throw invalid({ group: '', kind: 'Binding' }, '', causes);
  }
  const cleared = gates.isEnabled('ClearingNominatedNodeNameAfterBinding')
    ? ['nominatedNodeName']
    : [];
  const status = withoutFields(objectAt(pod, 'status'), ...cleared);
  return {
    ...withMetadata(pod, metadata),
    spec: { ...spec, nodeName: target['name'] },
    status: withStatusCondition(status, { type: 'PodScheduled', status: 'True' }, now),
  };
}
