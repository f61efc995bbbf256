/** The statuses of a pod's containers (k8s: ValidatePodStatusUpdate). */
import type { FeatureGates } from '../../../../../features';
import { forbiddenField } from '../../../../../machinery/field-error';
import { listAt, numberAt, objectAt, objectsAt, textAt } from '../../../../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../../../../machinery/object';
import {
  all,
  alwaysOneOf,
  between,
  collect,
  distinct,
  each,
  fields,
  forbidden,
  isUnset,
  maxBytes,
  object,
  optional,
  required,
  text,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import { unixId } from '../../../validation/formats';
import { byName, containerLists, containersOf } from '../container-lists';
import { isWindows } from '../spec/operating-system';

const linuxUser = (uid: Check): Check =>
  fields({
    user: fields({ linux: fields({ uid, gid: unixId, supplementalGroups: each(unixId) }) }),
  });
const windowsUser = fields({
  user: fields({ linux: forbidden('cannot be set for a windows pod') }),
});

const noAllocatedResources = fields({
  allocatedResourcesStatus: forbidden('must not be specified in container status'),
});

const resourceHealth = all(
  each(
    fields({
      health: alwaysOneOf('Healthy', 'Unhealthy', 'Unknown'),
      message: optional(required(maxBytes(1024), 'must be non-empty if specified')),
    }),
  ),
  distinct('resourceID'),
);

/** Errors of all container statuses of a pod. */
export function containerStatusErrors(
  gates: FeatureGates,
  pod: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  const spec = objectAt(pod, 'spec');
  const restartsAll = containersOf(spec).some(({ container }) =>
    objectsAt(container, 'restartPolicyRules').some(
      ({ action }) => action === 'RestartAllContainers',
    ),
  );
  return collect(containerLists, (list) => {
    const field = list.replace(/s$/, 'Statuses');
    const statuses = objectsAt(pod, 'status', field);
    if (statuses.length === 0) return [];
    const isEphemeral = list === 'ephemeralContainers';
    const containers = byName(objectsAt(spec, list));
    const current = byName(statuses);
    const staysTerminated = object((before, at) => {
      const name = textAt(before, 'name');
      const exitCode = exitCodeOf(before);
      const isRestarted = current.has(name) && exitCodeOf(current.get(name)) === undefined;
      if (exitCode === undefined || !isRestarted) return [];
      const container =
        containers.get(name) ?? (gates.isEnabled('ContainerRestartRules') ? undefined : {});
      if (!isEphemeral && (restartsAll || restarts(container, spec, exitCode))) return [];
      return [forbiddenField(`${at}.state`, 'may not be transitioned to non-terminated state')];
    });
    const check = each(
      isWindows(spec)
        ? windowsUser
        : linuxUser(gates.isEnabled('UnsignedContainerUid') ? between(0, 2 ** 32 - 1) : unixId),
      isEphemeral ? noAllocatedResources : allocatedResources(containers),
    );
    const at = `status.${field}`;
    return [...each(staysTerminated)(listAt(old, 'status', field), at), ...check(statuses, at)];
  });
}

function exitCodeOf(status: JsonObject | undefined): number | undefined {
  return numberAt(status, 'state', 'terminated', 'exitCode');
}

function restarts(container: JsonObject | undefined, spec: JsonObject, exitCode: number): boolean {
  if (container === undefined) return false;
  const hasRule = objectsAt(container, 'restartPolicyRules').some(
    ({ exitCodes }) =>
      listAt(exitCodes, 'values').includes(exitCode) === (textAt(exitCodes, 'operator') === 'In'),
  );
  const policy = container['restartPolicy'] ?? spec['restartPolicy'];
  return hasRule || policy === 'Always' || (policy === 'OnFailure' && exitCode !== 0);
}

function allocatedResources(containers: ReadonlyMap<string, JsonObject>): Check {
  const checks = new Map<JsonObject, Check>();
  return object(({ name, allocatedResourcesStatus }, at) => {
    if (allocatedResourcesStatus === undefined) return [];
    const container = containers.get(textAt(name));
    const requested =
      container === undefined ? all() : checks.getOrInsertComputed(container, requestedBy);
    const check = each(fields({ name: requested, resources: resourceHealth }));
    return check(allocatedResourcesStatus, `${at}.allocatedResourcesStatus`);
  });
}

function requestedBy({ resources }: JsonObject): Check {
  const claims = objectsAt(resources, 'claims').map(
    ({ name, request }) => `claim:${textAt(name)}${isUnset(request) ? '' : `/${textAt(request)}`}`,
  );
  const names = new Set([...claims, ...Object.keys(objectAt(resources, 'requests'))]);
  const claimForms =
    "claims in a format 'claim:<claimName>/<request>' or 'claim:<claimName>' if request is empty";
  return text((name) => {
    const what = name.startsWith('claim:') ? claimForms : 'requests';
    return names.has(name) ? [] : [`must match one of the container's resource ${what}`];
  });
}
