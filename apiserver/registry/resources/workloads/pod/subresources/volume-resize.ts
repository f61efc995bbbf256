/** A resize may change only the size of volumes in memory (k8s: ValidatePodResize). */
import { forbiddenField } from '../../../../../machinery/field-error';
import { objectsAt, textAt, valueAt } from '../../../../../machinery/fields';
import { sameJson } from '../../../../../machinery/json';
import type { JsonObject } from '../../../../../machinery/object';
import { inside, without } from '../../../defaults/fill';
import { collect, type FieldErrors } from '../../../validation/check';
import { amountOf } from '../../../validation/quantities';

const withoutSize = inside('emptyDir', without('sizeLimit'));

function sizeOf(volume: JsonObject): bigint | undefined {
  const limit = valueAt(volume, 'emptyDir', 'sizeLimit');
  return limit === undefined ? undefined : amountOf(limit);
}

/** Compares the volumes of two pod specs. */
export function volumeResizeErrors(spec: JsonObject, before: JsonObject): FieldErrors {
  const volumes = objectsAt(spec, 'volumes');
  const known = objectsAt(before, 'volumes');
  if (volumes.length !== known.length) {
    return [forbiddenField('spec.volumes', 'volumes may not be added or removed on resize')];
  }
  return collect(volumes, (volume, i) => {
    const was = known[i] ?? {};
    const at = `spec.volumes[${i}]`;
    if (volume['name'] !== was['name']) {
      return [forbiddenField(`${at}.name`, 'volumes may not be renamed or reordered on resize')];
    }
    if (!sameJson(withoutSize(volume), withoutSize(was))) {
      const detail = 'only sizeLimit of memory-backed emptyDir volumes is mutable on resize';
      return [forbiddenField(at, detail)];
    }
    const isInMemory = textAt(volume, 'emptyDir', 'medium') === 'Memory';
    if (isInMemory || sizeOf(volume) === sizeOf(was)) return [];
    const detail = 'sizeLimit is only mutable for memory-backed emptyDir volumes';
    return [forbiddenField(`${at}.emptyDir.sizeLimit`, detail)];
  });
}
