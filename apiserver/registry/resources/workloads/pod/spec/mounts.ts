/** How a container uses volumes: mounted, or as block devices (k8s: core/validation). */
import { invalidField, notFoundField, type FieldError } from '../../../../../machinery/field-error';
import { isTrueAt, objectsAt, textAt } from '../../../../../machinery/fields';
import type { JsonObject } from '../../../../../machinery/object';
import {
  all,
  each,
  eachUnindexed,
  fields,
  forbidden,
  invalidIfSet,
  isRepeat,
  isUnset,
  object,
  oneOf,
  present,
  required,
  textThat,
  when,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import { descendingPath } from '../../../validation/formats';
import { byName } from '../container-lists';

type Volumes = ReadonlyMap<string, JsonObject>;

const mountOptions = all(
  fields({
    subPath: descendingPath,
    subPathExpr: descendingPath,
    mountPropagation: oneOf('Bidirectional', 'HostToContainer', 'None'),
    recursiveReadOnly: oneOf('Disabled', 'Enabled', 'IfPossible'),
  }),
  when(
    ({ recursiveReadOnly }) =>
      recursiveReadOnly === 'Enabled' || recursiveReadOnly === 'IfPossible',
    when(
      ({ readOnly }) => readOnly !== true,
      fields({ recursiveReadOnly: forbidden('may only be specified when readOnly is true') }),
    ),
    when(
      ({ mountPropagation = 'None' }) => mountPropagation !== 'None',
      fields({
        recursiveReadOnly: forbidden(
          'may only be specified when mountPropagation is None or not specified',
        ),
      }),
    ),
  ),
);

const unprivilegedMountOptions = all(
  mountOptions,
  when(
    ({ mountPropagation }) => mountPropagation === 'Bidirectional',
    fields({
      mountPropagation: forbidden(
        'Bidirectional mount propagation is available only to privileged containers',
      ),
    }),
  ),
);

const mountFields = all(
  fields({ name: required(), mountPath: required() }),
  when(
    ({ subPath }) => !isUnset(subPath),
    fields({ subPathExpr: invalidIfSet('subPathExpr and subPath are mutually exclusive') }),
  ),
);

const deviceFields = fields({
  name: required(),
  devicePath: required(
    textThat((path) => !path.split('/').includes('..'), "can not contain backsteps ('..')"),
  ),
});

/** A way to use a volume: as a mount or as a block device. */
interface Usage {
  readonly list: string;
  readonly pathField: string;
}

const asMount: Usage = { list: 'volumeMounts', pathField: 'mountPath' };
const asDevice: Usage = { list: 'volumeDevices', pathField: 'devicePath' };

/** The volume exists, its path is free, and it is not also used in the other way. */
function available(container: JsonObject, volumes: Volumes, usage: Usage): Check {
  const other = usage === asMount ? asDevice : asMount;
  const others = byName(objectsAt(container, other.list));
  const otherPaths = new Set([...others.values()].map((item) => textAt(item, other.pathField)));
  const paths = new Set<string>();
  return object((item, at) => {
    const name = textAt(item, 'name');
    const path = textAt(item, usage.pathField);
    const pathAt = `${at}.${usage.pathField}`;
    const errors: FieldError[] = [];
    if (!volumes.has(name)) errors.push(notFoundField(`${at}.name`, name));
    if (isRepeat(paths, path)) errors.push(invalidField(pathAt, path, 'must be unique'));
    if (others.has(name)) {
      errors.push(invalidField(`${at}.name`, name, `must not already exist in ${other.list}`));
    }
    if (otherPaths.has(path)) {
      errors.push(invalidField(pathAt, path, `must not already exist as a path in ${other.list}`));
    }
    return errors;
  });
}

/** Errors of a container's `volumeMounts`, given the pod's valid volumes. */
export function mountErrors(container: JsonObject, at: string, volumes: Volumes): FieldErrors {
  const mounts = container['volumeMounts'];
  if (mounts === undefined) return [];
  const isPrivileged = isTrueAt(container, 'securityContext', 'privileged');
  return all(
    each(mountFields, available(container, volumes, asMount)),
    eachUnindexed(isPrivileged ? mountOptions : unprivilegedMountOptions),
  )(mounts, `${at}.volumeMounts`);
}

/** Errors of a container's `volumeDevices`, given the pod's valid volumes. */
export function blockDeviceErrors(
  container: JsonObject,
  at: string,
  volumes: Volumes,
): FieldErrors {
  const devices = container['volumeDevices'];
  if (devices === undefined) return [];
  const names = new Set<string>();
  const mayBeBlock = (name: string): boolean => {
    const volume = volumes.get(name);
    return volume === undefined || 'persistentVolumeClaim' in volume || 'ephemeral' in volume;
  };
  const name = all(
    present(textThat((found) => !isRepeat(names, found), 'must be unique')),
    textThat(
      mayBeBlock,
      'can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode',
    ),
  );
  const check = each(deviceFields, fields({ name }), available(container, volumes, asDevice));
  return check(devices, `${at}.volumeDevices`);
}
