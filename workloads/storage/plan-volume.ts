/**
 * The next step for a volume. Its claim's plan makes it Bound.
 *
 *   Pending → Available → Bound → Released → deleted, Available again, or Failed
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../apiserver/controllers';
import { normal, warning } from '../notices';
import { annotated, annotation, BOUND_BY_CONTROLLER, PROVISIONED_BY } from '../volume-annotations';
import { NONE, type Step } from './steps';

/** `claim` is the one with the uid in the volume's `claimRef`, if it still exists. */
export function planVolume(
  volume: PersistentVolume,
  claim: PersistentVolumeClaim | undefined,
): Step {
  const { metadata, spec } = volume;
  if (spec.claimRef?.uid === undefined) return inPhase(volume, 'Available') ?? NONE;
  if (claim === undefined) return planRelease(volume);
  if ((claim.spec.volumeName ?? metadata.name) === metadata.name) return NONE;
  // The claim got another volume while this one was being provisioned or bound.
  const isProvisioned = annotation(volume, PROVISIONED_BY) !== undefined;
  if (isProvisioned && spec.persistentVolumeReclaimPolicy === 'Delete') return planRelease(volume);
  return { kind: 'update', object: unbound(volume) };
}

function inPhase(volume: PersistentVolume, phase: 'Available' | 'Released'): Step | undefined {
  if (volume.status.phase === phase) return undefined;
  return { kind: 'updateStatus', object: { ...volume, status: { phase } } };
}

function planRelease(volume: PersistentVolume): Step {
  if (volume.status.phase === 'Failed') return NONE;
  return inPhase(volume, 'Released') ?? planReclaim(volume);
}

function planReclaim(volume: PersistentVolume): Step {
  const { persistentVolumeReclaimPolicy: policy, hostPath, nfs, csi } = volume.spec;
  const failed = (reason: string, message: string): Step => ({
    kind: 'updateStatus',
    object: { ...volume, status: { phase: 'Failed', message } },
    notice: warning(reason, message),
  });
  if (policy === 'Recycle') {
    if ((hostPath ?? nfs) === undefined) {
      return failed('VolumeFailedRecycle', 'No recycler plugin found for the volume!');
    }
    const notice = normal('VolumeRecycled', 'Volume recycled');
    return { kind: 'update', object: unbound(volume), notice };
  }
  const hasProvisioner = (annotation(volume, PROVISIONED_BY) ?? csi) !== undefined;
  if (policy !== 'Delete' || hasProvisioner) return NONE;
  // Kubernetes itself deletes only host paths below /tmp. No file is touched here.
  const path = hostPath?.path;
  if (path !== undefined && /^\/tmp\/./.test(path)) return { kind: 'delete', object: volume };
  const message =
    path === undefined
      ? `error getting deleter volume plugin for volume "${volume.metadata.name}": ` +
        'no deletable volume plugin matched'
      : `host_path deleter only supports /tmp/.+ but received provided ${path}`;
  return failed('VolumeFailedDelete', message);
}

/** A volume that a user reserved stays reserved for the next claim of that name. */
function unbound(volume: PersistentVolume): PersistentVolume {
  const wasReserved = annotation(volume, BOUND_BY_CONTROLLER) === undefined;
  const claimRef = wasReserved ? { ...volume.spec.claimRef, uid: undefined } : undefined;
  const unmarked = annotated(volume, { [BOUND_BY_CONTROLLER]: undefined });
  return { ...unmarked, spec: { ...volume.spec, claimRef } };
}
