/**
 * The next step for a bound claim that asks for more space or for other attributes (k8s: the CSI
 * resizer, and the kubelet's part in an expansion). Pure.
 *
 *   Resizing ─> the volume grows ─> FileSystemResizePending ─> a Pod mounts it ─> new capacity
 */
import {
  conditionOf,
  keyOf,
  sameStatus,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimCondition,
  type PersistentVolumeClaimStatus,
  type VolumeAttributesClass,
} from '../../apiserver/controllers';
import { normal, warning, type Notice } from '../notices';
import { sizeOf } from '../volume-matching';
import { isOurs } from './default-class';
import { attributesProblem } from './provisioning-obstacle';
import { NONE, type Step } from './steps';

const RESIZING = 'Resizing';
const ON_NODE = 'FileSystemResizePending';
const MODIFYING = 'ModifyingVolume';

/** What the plan depends on besides the claim. */
export interface ResizeView {
  readonly volume: PersistentVolume;
  /** The VolumeAttributesClass that the claim names. */
  readonly attributesClass: VolumeAttributesClass | undefined;
  /** A working Node on which a started Pod mounts the volume. */
  readonly mountedOn: string | undefined;
  /** Whether the volume can grow only while no Pod uses it. */
  readonly isOffline: boolean;
  readonly now: string;
}

/** Whether the claim is bound, and differs from what it asks for or is still being changed. */
export function awaitsResize(claim: PersistentVolumeClaim): boolean {
  return claim.status.phase === 'Bound' && (isGrowing(claim) || isChanging(claim));
}

function isGrowing({ spec, status }: PersistentVolumeClaim): boolean {
  return sizeOf(spec.resources?.requests) > sizeOf(status.capacity);
}

function isChanging({ spec, status }: PersistentVolumeClaim): boolean {
  const { currentVolumeAttributesClassName: current = '', modifyVolumeStatus } = status;
  return (spec.volumeAttributesClassName ?? '') !== current || modifyVolumeStatus !== undefined;
}

/** One step for the size and one for the attributes, so that neither waits for the other. */
export function planResize(claim: PersistentVolumeClaim, view: ResizeView): readonly Step[] {
  const [forSize, forAttributes] = isOurs(view.volume)
    ? [planExpansion(claim, view), planAttributes(claim, view)]
    : [external('ExternalExpanding', 'expand'), external('ExternalModifying', 'modify')];
  return [isGrowing(claim) ? forSize : NONE, isChanging(claim) ? forAttributes : NONE];
}

function external(reason: string, verb: string): Step {
  const message = `waiting for an external controller to ${verb} this PVC`;
  return { kind: 'wait', notice: normal(reason, message) };
}

function planExpansion(claim: PersistentVolumeClaim, view: ResizeView): Step {
  const { volume, mountedOn, now } = view;
  const name = keyOf(volume);
  const { capacity } = volume.spec;
  const wanted = { storage: claim.spec.resources?.requests?.['storage'] ?? '0' };
  const conditions = (added?: PersistentVolumeClaimCondition) =>
    replaceConditions(claim, [RESIZING, ON_NODE], added && { ...added, lastTransitionTime: now });
  if (sizeOf(capacity) < sizeOf(wanted)) {
    if (!conditionOf(claim, RESIZING) || !sameStatus(claim.status.allocatedResources, wanted)) {
      const notice = normal(RESIZING, `External resizer is resizing volume ${name}`);
      return setStatus(claim, notice, {
        conditions: conditions({ type: RESIZING, status: 'True' }),
        allocatedResources: wanted,
        allocatedResourceStatuses: { storage: 'ControllerResizeInProgress' },
      });
    }
    if (view.isOffline && mountedOn !== undefined) {
      const message = `resize volume "${name}" failed: it expands only while no Pod uses it`;
      return { kind: 'wait', notice: warning('VolumeResizeFailed', message) };
    }
    return { kind: 'update', object: { ...volume, spec: { ...volume.spec, capacity: wanted } } };
  }
  const done = { capacity, conditions: conditions(), allocatedResourceStatuses: undefined };
  if (volume.spec.volumeMode === 'Block') {
    return setStatus(claim, normal('VolumeResizeSuccessful', 'Resize volume succeeded'), done);
  }
  if (conditionOf(claim, ON_NODE) === undefined) {
    const message =
      'Waiting for user to (re-)start a pod to finish file system resize of volume on node.';
    const required = 'Require file system resize of volume on node';
    return setStatus(claim, normal('FileSystemResizeRequired', required), {
      conditions: conditions({ type: ON_NODE, status: 'True', message }),
      allocatedResourceStatuses: { storage: 'NodeResizePending' },
    });
  }
  if (mountedOn === undefined) return NONE;
  const message = `MountVolume.NodeExpandVolume succeeded for volume "${name}" ${mountedOn}`;
  return setStatus(claim, normal('FileSystemResizeSuccessful', message), done);
}

function planAttributes(claim: PersistentVolumeClaim, view: ResizeView): Step {
  const { volume, now } = view;
  const target = claim.spec.volumeAttributesClassName ?? '';
  const conditions = replaceConditions(claim, [MODIFYING]);
  const done = { conditions, modifyVolumeStatus: undefined };
  if (target === (claim.status.currentVolumeAttributesClassName ?? '')) {
    return setStatus(claim, undefined, done);
  }
  const problem = attributesProblem(claim, view.attributesClass);
  const modifyVolumeStatus = {
    targetVolumeAttributesClassName: target,
    status: problem === undefined ? ('InProgress' as const) : ('Pending' as const),
  };
  const isReported = sameStatus(modifyVolumeStatus, claim.status.modifyVolumeStatus);
  if (problem !== undefined) {
    const notice = warning('VolumeModifyFailed', problem);
    return isReported ? NONE : setStatus(claim, notice, { conditions, modifyVolumeStatus });
  }
  const subject = `volume ${claim.metadata.name} with vac ${target}`;
  if (!isReported) {
    const added = { type: MODIFYING, status: 'True', lastTransitionTime: now };
    return setStatus(claim, normal('VolumeModify', `external resizer is modifying ${subject}`), {
      conditions: [...conditions, added],
      modifyVolumeStatus,
    });
  }
  if ((volume.spec.volumeAttributesClassName ?? '') !== target) {
    const spec = { ...volume.spec, volumeAttributesClassName: target || undefined };
    return { kind: 'update', object: { ...volume, spec } };
  }
  const notice = normal('VolumeModifySuccessful', `external resizer modified ${subject}`);
  const currentVolumeAttributesClassName = target || undefined;
  return setStatus(claim, notice, { ...done, currentVolumeAttributesClassName });
}

function replaceConditions(
  { status }: PersistentVolumeClaim,
  types: readonly string[],
  added?: PersistentVolumeClaimCondition,
): readonly PersistentVolumeClaimCondition[] {
  const others = (status.conditions ?? []).filter(({ type }) => !types.includes(type));
  return added === undefined ? others : [...others, added];
}

function setStatus(
  claim: PersistentVolumeClaim,
  notice: Notice | undefined,
  changes: PersistentVolumeClaimStatus,
): Step {
  const object = { ...claim, status: { ...claim.status, ...changes } };
  return { kind: 'updateStatus', object, notice };
}
