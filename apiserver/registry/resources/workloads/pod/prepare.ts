/** What the server writes into a pod before it is validated (k8s: registry/core/pod/strategy). */
import type { FeatureGates } from '../../../../features';
import type { FieldName } from '../../../../machinery/field-names';
import {
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
  withoutFields,
} from '../../../../machinery/fields';
import { isJsonObject } from '../../../../machinery/json';
import type { Json, JsonObject, KubernetesObject, ObjectMeta } from '../../../../machinery/object';
import { withMetadata } from '../../../object-meta';
import type { StrategyContext } from '../../../strategy';
import { absent, all, each, ensured, inside, when, type Fill } from '../../defaults/fill';
import { containerLists, containerStatusLists } from './container-lists';
import { dropGatedPodFields, dropGatedPodStatus } from './gated-fields';
import { withPodLevelDefaults } from './pod-level-defaults';
import { annotatedAppArmor, appArmorAnnotations, appArmorWarnings } from './profile-annotations';
import { qualityOfService } from './quality-of-service';
import { isWindows } from './spec/operating-system';

/** Adds the pod's own values of a term's label keys to the term's selector. */
function labelKeysInSelector(labels: JsonObject): Fill {
  const requirements = (keys: Json | undefined, operator: string): readonly JsonObject[] =>
    textsAt(keys)
      .filter((key) => Object.hasOwn(labels, key))
      .map((key) => ({ key, operator, values: [textAt(labels, key)] }));
  return (term) => {
    const { labelSelector, matchLabelKeys, mismatchLabelKeys } = term;
    const added = [
      ...requirements(matchLabelKeys, 'In'),
      ...requirements(mismatchLabelKeys, 'NotIn'),
    ];
    if (added.length === 0 || !isJsonObject(labelSelector)) return term;
    const matchExpressions = [...listAt(labelSelector, 'matchExpressions'), ...added];
    return { ...term, labelSelector: { ...labelSelector, matchExpressions } };
  };
}

function withLabelKeys(
  spec: JsonObject,
  { labels = {} }: ObjectMeta,
  gates: FeatureGates,
): JsonObject {
  if (spec['affinity'] === undefined && spec['topologySpreadConstraints'] === undefined)
    return spec;
  const term = labelKeysInSelector(labels);
  const terms = all(
    each('requiredDuringSchedulingIgnoredDuringExecution', term),
    each('preferredDuringSchedulingIgnoredDuringExecution', inside('podAffinityTerm', term)),
  );
  return all(
    inside('affinity', inside('podAffinity', terms), inside('podAntiAffinity', terms)),
    when(
      () => gates.isEnabled('MatchLabelKeysInPodTopologySpreadSelectorMerge'),
      each('topologySpreadConstraints', term),
    ),
  )(spec);
}

/** The pod's spec, with its AppArmor annotations copied to the containers' fields. */
function specWithAppArmor(pod: KubernetesObject, context: StrategyContext): JsonObject {
  const spec = objectAt(pod, 'spec');
  const warnings = appArmorWarnings(pod, '');
  if (warnings.length === 0 || isWindows(spec)) return spec;
  for (const warning of warnings) context.warn?.(warning);
  const copy: Fill = (container) => {
    const appArmorProfile = annotatedAppArmor(pod, container);
    if (appArmorProfile === undefined) return container;
    return ensured('securityContext', absent({ appArmorProfile }))(container);
  };
  return all(...containerLists.map((list) => each(list, copy)))(spec);
}

export function initialStatus(pod: KubernetesObject, { now, gates }: StrategyContext): JsonObject {
  const kept = dropGatedPodFields(pod, undefined, { gates });
  const spec = withPodLevelDefaults(objectAt(kept, 'spec'), gates);
  const status = {
    phase: 'Pending',
    qosClass: textAt(pod, 'status', 'qosClass') || qualityOfService({ ...kept, spec }, gates),
  };
  if (listAt(pod, 'spec', 'schedulingGates').length === 0) return status;
  const condition = {
    lastTransitionTime: now,
    message: 'Scheduling is blocked due to non-empty scheduling gates',
    reason: 'SchedulingGated',
    status: 'False',
    type: 'PodScheduled',
  };
  return { conditions: [condition], ...status };
}

/** A pod as it is to be created. */
export function prepareNewPod(sent: KubernetesObject, context: StrategyContext): KubernetesObject {
  const pod = dropGatedPodFields(sent, undefined, context);
  const defaulted = withPodLevelDefaults(specWithAppArmor(pod, context), context.gates);
  const spec = withLabelKeys(defaulted, pod.metadata, context.gates);
  if (context.gates.isEnabled('AppArmorFieldsOnly') || isWindows(spec)) return { ...pod, spec };
  const annotations = {
    ...appArmorAnnotations(objectAt(pod, 'spec')),
    ...pod.metadata.annotations,
  };
  return withMetadata({ ...pod, spec }, { annotations });
}

/** A pod as it is to be updated. Also drops gated status fields that an older `/status` kept. */
export function preparePod(
  sent: KubernetesObject,
  old: KubernetesObject,
  context: StrategyContext,
): KubernetesObject {
  const pod = dropGatedPodFields(keepingPodResources(sent, old, context.gates), old, context);
  // Beside a later server, a gated field of the status may be that server's, and in use.
  if (context.gates.isEnabled('PodStatusWriteDropsFields') || context.gates.isSuperseded())
    return pod;
  const status = withoutFields(
    objectAt(old, 'status'),
    ...containerStatusLists,
    'resize',
    'resourceClaimStatuses',
  );
  return dropGatedPodStatus(pod, { ...old, status }, context);
}

/** The pod with the stored pod-level resources, if it has none and the version keeps them. */
export function keepingPodResources(
  pod: KubernetesObject,
  old: KubernetesObject,
  gates: FeatureGates,
): KubernetesObject {
  if (!gates.isEnabled('PodLevelResourcesFixDefaulting')) return pod;
  return { ...pod, spec: keeping('resources', old['spec'])(objectAt(pod, 'spec')) };
}

/** Keeps a field that a client left out, perhaps because it does not know it. */
function keeping(name: FieldName, old: Json | undefined): Fill {
  const value = valueAt(old, name);
  return value === undefined ? all() : absent({ [name]: value });
}

/** A pod as it is to be written through `/status`. */
export function preparePodStatus(
  pod: KubernetesObject,
  old: KubernetesObject,
  context: StrategyContext,
): KubernetesObject {
  // Conditions of one type pair up in order.
  const lastFirst = listAt(old, 'status', 'conditions').toReversed();
  const oldConditions = Map.groupBy(lastFirst, (condition) => textAt(condition, 'type'));
  const status = all(
    keeping('qosClass', old['status']),
    keeping('observedGeneration', old['status']),
    when(
      () => context.gates.isEnabled('PodClaimStatusKept'),
      keeping('resourceClaimStatuses', old['status']),
      keeping('extendedResourceClaimStatus', old['status']),
    ),
    each('conditions', (condition) =>
      keeping('observedGeneration', oldConditions.get(textAt(condition, 'type'))?.pop())(condition),
    ),
  )(objectAt(pod, 'status'));
  const { ownerReferences, deletionTimestamp } = old.metadata;
  const { metadata } = withMetadata(
    { metadata: { ...pod.metadata, ownerReferences } },
    { deletionTimestamp },
  );
  const written = { ...old, metadata, status };
  return context.gates.isEnabled('PodStatusWriteDropsFields')
    ? dropGatedPodStatus(written, old, context)
    : written;
}
