/** The cells that PersistentVolumes and their claims share. */
import { textAt } from '../../../machinery/fields';
import type { Json, KubernetesObject } from '../../../machinery/object';
import { scalarText, unset, wide } from './columns';

const accessModeNames: Readonly<Record<string, string>> = {
  ReadOnlyMany: 'ROX',
  ReadWriteMany: 'RWX',
  ReadWriteOnce: 'RWO',
  ReadWriteOncePod: 'RWOP',
};

/** Abbreviated access modes: `RWO,ROX`. */
export function accessModesText(modes: readonly Json[]): string {
  const names = new Set(modes.map((mode) => accessModeNames[scalarText(mode)] ?? ''));
  return ['RWO', 'ROX', 'RWX', 'RWOP'].filter((name) => names.has(name)).join(',');
}

/** The phase, or `Terminating`. */
export function phaseText(object: KubernetesObject): string {
  const isGoing = object.metadata.deletionTimestamp !== undefined;
  return isGoing ? 'Terminating' : textAt(object, 'status', 'phase');
}

/** The class; the beta annotation takes precedence over the field. */
export function storageClassText(object: KubernetesObject): string {
  const old = object.metadata.annotations?.['volume.beta.kubernetes.io/storage-class'];
  return old ?? textAt(object, 'spec', 'storageClassName');
}

/** The wide columns of `volumeModeCells`. */
export const volumeModeColumns = [wide('VolumeMode')];

export const volumeModeCells = (object: KubernetesObject): readonly string[] => [
  textAt(object, 'spec', 'volumeMode') || unset,
];
