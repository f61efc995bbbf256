/** `pods/ephemeralcontainers` (K46): containers for debugging are added and never change. */
import { forbiddenField } from '../../../../../machinery/field-error';
import { listAt, objectAt, objectsAt, textAt, valueAt } from '../../../../../machinery/fields';
import { sameJson } from '../../../../../machinery/json';
import { withIdentityOf, withMetadata } from '../../../../object-meta';
import type { ObjectPart } from '../../../../strategy';
import { collect } from '../../../validation/check';
import { isMirrorPod } from '../annotations';
import { byName } from '../container-lists';
import { dropGatedPodFields } from '../gated-fields';

/** Writes the ephemeral containers of a pod, and nothing else. */
export const ephemeralContainersPart: ObjectPart = {
  prepare(pod, old, context) {
    const ephemeralContainers = valueAt(pod, 'spec', 'ephemeralContainers');
    const spec = { ...objectAt(old, 'spec'), ephemeralContainers };
    const written = context.gates.isEnabled('EphemeralContainerOwners')
      ? withIdentityOf(old, pod)
      : withMetadata(old, { uid: pod.metadata.uid, resourceVersion: undefined });
    return dropGatedPodFields({ ...written, spec }, old, context);
  },

  errors(pod, old) {
    if (isMirrorPod(old.metadata)) {
      return [forbiddenField('[]', 'static pods do not support ephemeral containers')];
    }
    const containers = byName(objectsAt(pod, 'spec', 'ephemeralContainers'));
    return collect(listAt(old, 'spec', 'ephemeralContainers'), (before) => {
      const name = textAt(before, 'name');
      if (sameJson(containers.get(name), before)) return [];
      const verb = containers.has(name) ? 'changed' : 'removed';
      const detail = `existing ephemeral containers ${JSON.stringify(name)} may not be ${verb}\n`;
      return [forbiddenField('spec.ephemeralContainers', detail)];
    });
  },
};
