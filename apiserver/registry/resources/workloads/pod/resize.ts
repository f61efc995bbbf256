/**
 * `pods/resize` (K46): what the containers of a pod may use is changed while they run. Nothing else
 * of the pod changes that way. Pure. k8s: core/validation, ValidatePodResize.
 */
import { forbiddenField, invalidField, type FieldError } from '../../../../machinery/field-error';
import {
  listAt,
  objectAt,
  objectsAt,
  textAt,
  valueAt,
  withoutFields,
} from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../../machinery/object';
import { withOwnersOf } from '../../../object-meta';
import { qualityOfService } from './quality-of-service';

type Errors = readonly FieldError[];
type Containers = readonly JsonObject[];

const LISTS = ['containers', 'initContainers'] as const;
const RESIZABLE = ['cpu', 'memory'];

/** The old pod with the resources that the new one asks for. */
export function withNewResources(
  object: KubernetesObject,
  old: KubernetesObject,
): KubernetesObject {
  const [spec, before] = [objectAt(object, 'spec'), objectAt(old, 'spec')];
  const lists = LISTS.filter((name) => before[name] !== undefined || spec[name] !== undefined);
  const containers = lists.map((name) => [name, resized(objectsAt(spec, name), before, name)]);
  const { resources } = spec;
  const changed = { ...before, resources, ...(Object.fromEntries(containers) as JsonObject) };
  return { ...withOwnersOf(old, object), spec: changed };
}

/** Others than before, or in another order: they are left for {@link resizeErrors} to refuse. */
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

/** What is wrong with a change of resources. */
export function resizeErrors(pod: KubernetesObject, old: KubernetesObject): Errors {
  if (old.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined) {
    return [forbiddenField('', 'static pods cannot be resized')];
  }
  if (textAt(old, 'spec', 'os', 'name') === 'windows') {
    return [forbiddenField('', 'windows pods cannot be resized')];
  }
  const [spec, before] = [objectAt(pod, 'spec'), objectAt(old, 'spec')];
  // Who writes the whole status may have left it out.
  const qosClass = textAt(old, 'status', 'qosClass') || qualityOfService(old);
  const detail = 'Pod QOS Class may not change as a result of resizing';
  const errors = [
    ...(qualityOfService(pod) === qosClass ? [] : [invalidField('spec', qosClass, detail)]),
    ...(canNodeResize(old)
      ? []
      : [forbiddenField('spec', 'Pod running on node without support for resize')]),
  ];
  const others = LISTS.flatMap((name) => orderErrors(spec, before, name));
  if (others.length > 0) return [...errors, ...others];
  return [
    ...errors,
    ...changeErrors(spec, before, { at: 'spec', what: 'resources' }),
    ...LISTS.flatMap((list) =>
      objectsAt(before, list).flatMap((container, i) => {
        const isSidecar = textAt(container, 'restartPolicy') === 'Always';
        const now = objectsAt(spec, list)[i] ?? {};
        if (list === 'initContainers' && !isSidecar) return lastingErrors(now, container);
        const what = list === 'containers' ? 'resources' : 'resources for sidecar containers';
        return changeErrors(now, container, { at: `spec.${list}[${String(i)}]`, what });
      }),
    ),
  ];
}

/** A kubelet that can resize says what its running containers have. */
function canNodeResize(pod: KubernetesObject): boolean {
  const running = listAt(pod, 'status', 'containerStatuses').find(
    (status) => valueAt(status, 'state', 'running') !== undefined,
  );
  return running === undefined || valueAt(running, 'resources') !== undefined;
}

function orderErrors(spec: JsonObject, before: JsonObject, list: string): Errors {
  const [now, was] = [objectsAt(spec, list), objectsAt(before, list)];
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

/** They have run, or will have before anybody looks. */
function lastingErrors(now: JsonObject, was: JsonObject): Errors {
  const detail = 'resources for non-sidecar init containers are immutable';
  return sameJson(now, was) ? [] : [forbiddenField('spec', detail)];
}

/** CPU and memory may be another amount, but not unlimited all at once; the rest stays. */
function changeErrors(
  now: JsonObject,
  was: JsonObject,
  { at, what }: { readonly at: string; readonly what: string },
): Errors {
  const removed = ['requests', 'limits'].flatMap((list) => {
    const after = objectAt(now, 'resources', list);
    const isKept = Object.keys(objectAt(was, 'resources', list)).every((name) => name in after);
    const detail = `resource ${list} cannot be removed`;
    return isKept ? [] : [forbiddenField(`${at}.resources.${list}`, detail)];
  });
  const detail = `only cpu and memory ${what} are mutable`;
  const isRestSame = sameJson(withoutResizable(now), withoutResizable(was));
  return [...removed, ...(isRestSame ? [] : [forbiddenField('spec', detail)])];
}

function withoutResizable({ resources, resizePolicy = null }: JsonObject): JsonObject {
  const rest = (list: string): JsonObject => withoutFields(objectAt(resources, list), ...RESIZABLE);
  const claims = listAt(resources, 'claims');
  return { limits: rest('limits'), requests: rest('requests'), claims, resizePolicy };
}
