/**
 * `pods/resize` (K46): changes the resources of a running pod's containers, and nothing else. Pure.
 * k8s: core/validation, ValidatePodResize.
 */
import type { FeatureGates } from '../../../../../features';
import {
  forbiddenField,
  invalidField,
  type FieldError,
} from '../../../../../machinery/field-error';
import {
  listAt,
  objectAt,
  objectsAt,
  textAt,
  valueAt,
  withoutFields,
} from '../../../../../machinery/fields';
import { sameJson } from '../../../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../../../machinery/object';
import { withIdentityOf } from '../../../../object-meta';
import type { ObjectPart } from '../../../../strategy';
import { amountOf } from '../../../validation/quantities';
import { isMirrorPod } from '../annotations';
import { withPodLevelDefaults } from '../pod-level-defaults';
import { keepingPodResources } from '../prepare';
import { qualityOfService } from '../quality-of-service';
import { isWindows } from '../spec/operating-system';
import { volumeResizeErrors } from './volume-resize';

type Errors = readonly FieldError[];
type Containers = readonly JsonObject[];

const LISTS = ['containers', 'initContainers'] as const;
const RESIZABLE = ['cpu', 'memory'];

/** Writes the resources of a pod and its containers. */
export function resizePart(gates: FeatureGates): ObjectPart {
  return {
    prepare: (pod, old) => withNewResources(gates, keepingPodResources(pod, old, gates), old),
    errors: (pod, old) => resizeErrors(gates, pod, old),
  };
}

/** The old pod with the resources of the new one. */
function withNewResources(
  gates: FeatureGates,
  object: KubernetesObject,
  old: KubernetesObject,
): KubernetesObject {
  const spec = objectAt(object, 'spec');
  const before = objectAt(old, 'spec');
  // If the number of containers changed, the pod is validated, and rejected, as it was sent.
  if (LISTS.some((list) => listAt(spec, list).length !== listAt(before, list).length))
    return object;
  const lists = LISTS.filter((name) => before[name] !== undefined || spec[name] !== undefined);
  const containers = lists.map((name) => [name, resized(objectsAt(spec, name), before, name)]);
  const { resources } = gates.isEnabled('InPlacePodLevelResourcesVerticalScaling') ? spec : before;
  const { volumes } = gates.isEnabled('InPlacePodVerticalScalingMemoryBackedVolumes')
    ? spec
    : before;
  const changed = {
    ...before,
    resources,
    volumes,
    ...(Object.fromEntries(containers) as JsonObject),
  };
  return { ...withIdentityOf(old, object), spec: withPodLevelDefaults(changed, gates) };
}

/** Renamed or reordered containers are left as sent, for {@link resizeErrors} to reject. */
function resized(containers: Containers, before: JsonObject, list: string): Containers {
  const known = objectsAt(before, list);
  if (!haveSameNames(containers, known)) return containers;
  return known.map((container, i) => {
    const { resources, resizePolicy } = containers[i] ?? {};
    return { ...container, resources, resizePolicy };
  });
}

function haveSameNames(some: Containers, others: Containers): boolean {
  const namesOf = (list: Containers): readonly string[] => list.map((each) => textAt(each, 'name'));
  return sameJson(namesOf(some), namesOf(others));
}

function resizeErrors(gates: FeatureGates, pod: KubernetesObject, old: KubernetesObject): Errors {
  if (isMirrorPod(old.metadata)) {
    return [forbiddenField('[]', 'static pods cannot be resized')];
  }
  if (isWindows(old['spec'])) {
    return [forbiddenField('[]', 'windows pods cannot be resized')];
  }
  const spec = objectAt(pod, 'spec');
  const before = objectAt(old, 'spec');
  const hasPodLevel = Object.keys(objectAt(before, 'resources')).length > 0;
  if (hasPodLevel && !gates.isEnabled('InPlacePodLevelResourcesVerticalScaling')) {
    return [forbiddenField('[]', 'pods with pod-level resources cannot be resized')];
  }
  const qosClass = textAt(old, 'status', 'qosClass') || qualityOfService(old, gates);
  const detail = 'Pod QOS Class may not change as a result of resizing';
  const shown = textAt(pod, 'status', 'qosClass');
  const errors = [
    ...(qualityOfService(pod, gates) === qosClass ? [] : [invalidField('spec', shown, detail)]),
    ...(gates.isEnabled('EveryNodeResizes') || canNodeResize(old)
      ? []
      : [forbiddenField('spec', 'Pod running on node without support for resize')]),
    ...podLevelErrors(spec, before),
  ];
  const others = LISTS.flatMap((name) => orderErrors(spec, before, name));
  if (others.length > 0) return [...errors, ...others];
  return [
    ...errors,
    ...LISTS.flatMap((list) => containerChangeErrors(gates, spec, before, list)),
    ...volumeResizeErrors(spec, before),
  ];
}

/** A kubelet that supports resizing reports the resources of its running containers. */
function canNodeResize(pod: KubernetesObject): boolean {
  const running = listAt(pod, 'status', 'containerStatuses').find(
    (status) => valueAt(status, 'state', 'running') !== undefined,
  );
  return running === undefined || valueAt(running, 'resources') !== undefined;
}

function orderErrors(spec: JsonObject, before: JsonObject, list: string): Errors {
  const now = objectsAt(spec, list);
  const was = objectsAt(before, list);
  if (now.length !== was.length) {
    return [forbiddenField(`spec.${list}`, `${list} may not be added or removed on resize`)];
  }
  const detail = `${list} may not be renamed or reordered on resize`;
  return now.flatMap((container, i) =>
    textAt(container, 'name') === textAt(was[i], 'name')
      ? []
      : [forbiddenField(`spec.${list}[${String(i)}].name`, detail)],
  );
}

function podLevelErrors(spec: JsonObject, before: JsonObject): Errors {
  if (before['resources'] !== undefined && spec['resources'] === undefined) {
    return [forbiddenField('spec.resources', 'pod-level resources cannot be removed')];
  }
  const errors = shortenedLists(spec, before).map((list) =>
    forbiddenField(`spec.resources.${list}`, `pod-level resource ${list} cannot be removed`),
  );
  if (sameJson(withoutResizable(spec), withoutResizable(before))) return errors;
  return [
    ...errors,
    forbiddenField('spec', 'only cpu and memory resources are mutable at pod-level'),
  ];
}

function containerChangeErrors(
  gates: FeatureGates,
  spec: JsonObject,
  before: JsonObject,
  field: string,
): Errors {
  const containers = objectsAt(spec, field);
  const isInit = field === 'initContainers';
  const resizesInit = gates.isEnabled('InPlacePodVerticalScalingInitContainers');
  const keepsMemory =
    gates.isEnabled('MemoryLimitDecreaseBan') && !gates.isEnabled('MemoryLimitDecrease');
  return objectsAt(before, field).flatMap((was, i) => {
    const now = containers[i] ?? {};
    const at = `spec.${field}[${i}]`;
    const runsOnce = isInit && now['restartPolicy'] !== 'Always';
    if (runsOnce && !resizesInit) {
      const detail = 'resources for non-sidecar init containers are immutable';
      return sameJson(now, was) ? [] : [forbiddenField('spec', detail)];
    }
    const errors = shortenedLists(now, was).map((list) =>
      forbiddenField(`${at}.resources.${list}`, `resource ${list} cannot be removed`),
    );
    if (keepsMemory) errors.push(...memoryLimitErrors(now, was, at));
    // Kubernetes compares the old container with the new one less its claims.
    if (!sameJson({ ...withoutResizable(now), claims: [] }, withoutResizable(was))) {
      const what = isInit ? 'resources for init or sidecar containers' : 'resources';
      errors.push(
        forbiddenField(
          isInit && resizesInit ? at : 'spec',
          `only cpu and memory ${what} are mutable`,
        ),
      );
    }
    const needsRestart = objectsAt(now, 'resizePolicy').some(
      ({ restartPolicy }) => restartPolicy === 'RestartContainer',
    );
    if (runsOnce && needsRestart && !sameJson(now, was)) {
      const detail =
        'non-sidecar init containers with a resize policy of RestartContainer cannot be resized';
      errors.push(forbiddenField(at, detail));
    }
    return errors;
  });
}

/** A running container may already use more memory than a new or lower limit allows. */
function memoryLimitErrors(now: JsonObject, was: JsonObject, at: string): Errors {
  const [limit, before] = [now, was].map((one) => valueAt(one, 'resources', 'limits', 'memory'));
  const restarts = objectsAt(now, 'resizePolicy').some(
    (policy) =>
      policy['resourceName'] === 'memory' && policy['restartPolicy'] === 'RestartContainer',
  );
  if (restarts || limit === undefined) return [];
  if (before !== undefined && amountOf(limit) >= amountOf(before)) return [];
  const verb = before === undefined ? 'added' : 'decreased';
  const detail = `memory limits cannot be ${verb} unless resizePolicy is RestartContainer`;
  return [forbiddenField(`${at}.resources.limits[memory]`, detail)];
}

/** Which of `requests` and `limits` lost a resource. */
function shortenedLists(now: JsonObject, was: JsonObject): readonly string[] {
  return ['requests', 'limits'].filter((list) => {
    const after = objectAt(now, 'resources', list);
    return Object.keys(objectAt(was, 'resources', list)).some((name) => !(name in after));
  });
}

function withoutResizable({ resources, resizePolicy = null }: JsonObject): JsonObject {
  const rest = (list: string): JsonObject => withoutFields(objectAt(resources, list), ...RESIZABLE);
  const claims = listAt(resources, 'claims');
  return { limits: rest('limits'), requests: rest('requests'), claims, resizePolicy };
}
