/** Security contexts of pods and containers (k8s: core/validation). */
import { forbiddenField, invalidField, requiredField } from '../../../../../machinery/field-error';
import type { JsonObject } from '../../../../../machinery/object';
import { isTrueAt, listAt, textAt, valueAt } from '../../../fields';
import { all, each, fields, object, oneOf, required, text, type Check } from '../../../validation/check';
import { distinct, type FieldErrors } from '../../../validation/check';
import { descendingPath, unixId } from '../../../validation/formats';

/** A profile that may lie on the node; `subject` is how messages call it. */
function profile(subject: string, field: string): Check {
  const type = required(
    oneOf('Localhost', 'RuntimeDefault', 'Unconfined'),
    `type is required when ${field} is set`,
  );
  return object((found, at) => {
    const errors = [...type(found['type'], `${at}.type`)];
    const [local, place] = [valueAt(found, 'localhostProfile'), `${at}.localhostProfile`];
    if (found['type'] !== 'Localhost') {
      const detail = `can only be set when ${subject} type is Localhost`;
      return local === undefined ? errors : [...errors, invalidField(place, local, detail)];
    }
    if (local === undefined || local === '') {
      return [...errors, requiredField(place, `must be set when ${subject} type is Localhost`)];
    }
    return errors;
  });
}

const appArmorProfile = profile('AppArmor', 'appArmorProfile');

const seccompProfile = all(
  profile('seccomp', 'seccompProfile'),
  fields({ localhostProfile: descendingPath }),
);

const sysctlPattern = '^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$';
const sysctlName = text((name) =>
  name.length <= 253 && new RegExp(sysctlPattern).test(name)
    ? []
    : [`must have at most 253 characters and match regex ${sysctlPattern}`],
);

/** `spec.securityContext` */
export const podSecurityContext = fields({
  fsGroup: unixId,
  runAsUser: unixId,
  runAsGroup: unixId,
  supplementalGroups: each(unixId),
  sysctls: all(each(fields({ name: required(sysctlName) })), distinct('name')),
  fsGroupChangePolicy: oneOf('Always', 'OnRootMismatch'),
  seccompProfile,
  appArmorProfile,
  supplementalGroupsPolicy: oneOf('Merge', 'Strict'),
  seLinuxChangePolicy: oneOf('MountOption', 'Recursive'),
});

/** `securityContext` of a container. */
export const containerSecurityContext = all(
  fields({
    runAsUser: unixId,
    runAsGroup: unixId,
    procMount: oneOf('Default', 'Unmasked'),
    seccompProfile,
  }),
  object(escalationErrors),
  fields({ appArmorProfile }),
);

function escalationErrors(context: JsonObject, at: string): FieldErrors {
  if (valueAt(context, 'allowPrivilegeEscalation') !== false) return [];
  const contradicts = (what: string): FieldErrors[number] =>
    invalidField(at, context, `cannot set \`allowPrivilegeEscalation\` to false and ${what}`);
  return [
    ...(isTrueAt(context, 'privileged') ? [contradicts('`privileged` to true')] : []),
    ...listAt(context, 'capabilities', 'add')
      .filter((capability) => textAt(capability) === 'CAP_SYS_ADMIN')
      .map(() => contradicts('`capabilities.Add` CAP_SYS_ADMIN')),
  ];
}

/** A pod with users of its own shares no namespace with its node. */
export function hostNamespaceErrors(spec: JsonObject, at: string): FieldErrors {
  if (valueAt(spec, 'hostUsers') !== false) return [];
  // k8s writes two of the three names as its own fields are called.
  const names = { hostNetwork: 'hostNetwork', hostPID: 'HostPID', hostIPC: 'HostIPC' };
  return Object.entries(names).flatMap(([field, shown]) =>
    isTrueAt(spec, field)
      ? [forbiddenField(`${at}.${shown}`, 'when `pod.Spec.HostUsers` is false')]
      : [],
  );
}
