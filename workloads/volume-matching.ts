/** Which PersistentVolume suits a claim. The binder and the scheduler must agree on that. */
import {
  selectorMatcher,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from '../apiserver/controllers';
import { parseQuantity } from '../apiserver/machinery/quantity';
import { referenceTo } from './references';
import { annotated, BOUND_BY_CONTROLLER } from './volume-annotations';

/** The class of a claim or volume; undefined if it names none, not even the empty one. */
export function classNameOf(object: PersistentVolume | PersistentVolumeClaim): string | undefined {
  const { metadata, spec } = object;
  return metadata.annotations?.['volume.beta.kubernetes.io/storage-class'] ?? spec.storageClassName;
}

/** The `storage` entry of a resource list, for comparisons. */
export function sizeOf(resources: Readonly<Record<string, string>> | undefined): bigint {
  return parseQuantity(resources?.['storage'] ?? '0')?.nanos ?? 0n;
}

/** Whether the volume names the claim. A user who reserves a volume may leave out the uid. */
export function isReservedFor(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const { namespace, name, uid = claim.metadata.uid } = volume.spec.claimRef ?? {};
  const { metadata } = claim;
  return namespace === metadata.namespace && name === metadata.name && uid === metadata.uid;
}

/** The volume with a `claimRef` to the claim, uid included; undefined if it has that already. */
export function reservedFor(
  volume: PersistentVolume,
  claim: PersistentVolumeClaim,
): PersistentVolume | undefined {
  const { claimRef } = volume.spec;
  if (claimRef?.uid === claim.metadata.uid) return undefined;
  const marked = annotated(volume, claimRef === undefined ? { [BOUND_BY_CONTROLLER]: 'yes' } : {});
  return { ...marked, spec: { ...volume.spec, claimRef: referenceTo(claim) } };
}

/** Whether the access modes let several Nodes use a volume at once. */
export function servesManyNodes({ spec }: PersistentVolume | PersistentVolumeClaim): boolean {
  return (spec.accessModes ?? []).some((mode) => mode.endsWith('Many'));
}

/** Why a volume cannot hold a claim, whatever their classes are; undefined if it can. */
export function unfitness(
  { metadata, spec }: PersistentVolume,
  { spec: wanted }: PersistentVolumeClaim,
): string | undefined {
  if (metadata.deletionTimestamp !== undefined) {
    return `the volume is marked for deletion "${metadata.name}"`;
  }
  if (sizeOf(spec.capacity) < sizeOf(wanted.resources?.requests))
    return 'requested PV is too small';
  if ((spec.volumeAttributesClassName ?? '') !== (wanted.volumeAttributesClassName ?? '')) {
    return 'volumeAttributesClassName does not match';
  }
  if (spec.volumeMode !== wanted.volumeMode) return 'incompatible volumeMode';
  const hasModes = (wanted.accessModes ?? []).every((mode) => spec.accessModes?.includes(mode));
  return hasModes ? undefined : 'incompatible accessMode';
}

/** The volume that is reserved for the claim, or else the available one that wastes the least. */
export function findVolume(
  claim: PersistentVolumeClaim,
  volumes: readonly PersistentVolume[],
): PersistentVolume | undefined {
  const fits = (volume: PersistentVolume): boolean => unfitness(volume, claim) === undefined;
  const reserved = volumes.find((volume) => isReservedFor(volume, claim) && fits(volume));
  if (reserved !== undefined) return reserved;
  const isSelected = selectorMatcher(claim.spec.selector ?? {});
  const modes = ({ spec }: PersistentVolume): number => spec.accessModes?.length ?? 0;
  return volumes
    .filter(({ spec, status }) => spec.claimRef === undefined && status.phase === 'Available')
    .filter((volume) => (classNameOf(volume) ?? '') === (classNameOf(claim) ?? ''))
    .filter((volume) => isSelected(volume.metadata.labels) && fits(volume))
    .sort(
      (a, b) =>
        modes(a) - modes(b) ||
        Number(sizeOf(a.spec.capacity) - sizeOf(b.spec.capacity)) ||
        (a.metadata.name < b.metadata.name ? -1 : 1),
    )[0];
}
