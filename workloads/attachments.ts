/** What the attach controller and the kubelet must agree on. */
import {
  CSI_DRIVERS,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
  VOLUME_ATTACHMENTS,
  keyOf,
  type ControllerContext,
  type PersistentVolume,
  type Pod,
  type VolumeAttachment,
} from '../apiserver/controllers';
import { claimKeysOf, usersOfClaims } from './claim-users';

/**
 * Lookups between Pods, the volumes that must be attached for them, and their attachments. Volumes
 * with the same driver and handle are one disk, so they share their Pods and attachments.
 */
export interface Attachments {
  /** The Pod's bound CSI volumes, unless their CSIDriver needs no attachment. */
  readonly neededBy: (pod: Pod) => readonly PersistentVolume[];
  /** Like `neededBy`, for one claim, by its key. */
  readonly neededFor: (claimKey: string) => readonly PersistentVolume[];
  /** The name of a volume, and those of the others on its disk. */
  readonly aliasesOf: (volume: string | PersistentVolume) => readonly string[];
  /** The Pods that need a volume to be attached, wherever and in whatever state they are. */
  readonly podsOf: (volume: string) => readonly Pod[];
  readonly of: (volume: string) => readonly VolumeAttachment[];
}

/** Builds the lookups on the shared listers. */
export function attachmentsIn({ lister }: ControllerContext): Attachments {
  const claims = lister(PERSISTENT_VOLUME_CLAIMS);
  const volumes = lister(PERSISTENT_VOLUMES);
  const drivers = lister(CSI_DRIVERS);
  const usersOf = usersOfClaims(lister(PODS));
  const claimsNaming = claims.index('volume', ({ spec }) => [spec.volumeName ?? '']);
  const volumeOf = (claimKey: string): readonly PersistentVolume[] => {
    const claim = claims.get(claimKey);
    const volume = volumes.get(claim?.spec.volumeName ?? '');
    if (claim?.status.phase !== 'Bound' || volume?.spec.csi === undefined) return [];
    return drivers.get(volume.spec.csi.driver)?.spec.attachRequired === false ? [] : [volume];
  };
  const onDisk = volumes.index('disk', diskOf);
  const aliasesOf: Attachments['aliasesOf'] = (given) => {
    const [name, volume] =
      typeof given === 'string' ? [given, volumes.get(given)] : [keyOf(given), given];
    return [...new Set([name, ...diskOf(volume).flatMap(onDisk).map(keyOf)])];
  };
  const attachmentsNaming = lister(VOLUME_ATTACHMENTS).index('volume', (each) => [
    volumeNameOf(each),
  ]);
  return {
    neededBy: (pod) => claimKeysOf(pod).flatMap(volumeOf),
    neededFor: volumeOf,
    aliasesOf,
    podsOf: (volume) =>
      aliasesOf(volume)
        .flatMap(claimsNaming)
        .map(keyOf)
        .flatMap((key) => (volumeOf(key).length === 0 ? [] : usersOf(key))),
    of: (volume) => aliasesOf(volume).flatMap(attachmentsNaming),
  };
}

function diskOf(volume: PersistentVolume | undefined): string[] {
  const csi = volume?.spec.csi;
  return csi === undefined ? [] : [`${csi.driver}^${csi.volumeHandle}`];
}

/** Empty for the attachment of an inline volume. */
export function volumeNameOf({ spec }: VolumeAttachment): string {
  return spec.source.persistentVolumeName ?? '';
}

/** Whether a Pod on the attachment's Node can mount the volume. */
export function isAttached({ metadata, status }: VolumeAttachment): boolean {
  return status.attached === true && metadata.deletionTimestamp === undefined;
}
