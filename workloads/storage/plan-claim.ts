/**
 * The next step for a claim. Binding takes four writes: the volume's `claimRef`, which reserves it,
 * the volume's phase, the claim's `volumeName` and the claim's status.
 */
import {
  sameStatus,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from '../../apiserver/controllers';
import { normal, warning, type Notice } from '../notices';
import { classNameOf, findVolume, isReservedFor, reservedFor, unfitness } from '../volume-matching';
import {
  annotated,
  annotation,
  BIND_COMPLETED,
  BOUND_BY_CONTROLLER,
  SELECTED_NODE,
  WANTED_PROVISIONER,
  WANTED_PROVISIONER_BETA,
} from '../volume-annotations';
import { defaultClassOf } from './default-class';
import { NONE, type Step } from './steps';

/** What the plan for a claim depends on. */
export interface ClaimView {
  /** The volume that `volumeName` names. */
  readonly volume: PersistentVolume | undefined;
  /** The volumes that name this claim or none. */
  readonly candidates: readonly PersistentVolume[];
  readonly classes: readonly StorageClass[];
  /** The names of the Pods that use the claim and have no Node. */
  readonly unscheduled: readonly string[];
}

const NO_CLASS = normal(
  'FailedBinding',
  'no persistent volumes available for this claim and no storage class is set',
);
const NO_CONSUMER = normal(
  'WaitForFirstConsumer',
  'waiting for first consumer to be created before binding',
);

/** Plans for any claim. */
export function planClaim(claim: PersistentVolumeClaim, view: ClaimView): Step {
  if (annotation(claim, BIND_COMPLETED) !== undefined) return planBound(claim, view.volume);
  return claim.spec.volumeName === undefined
    ? planSearch(claim, view)
    : planNamed(claim, view.volume);
}

function wait(notice: Notice): Step {
  return { kind: 'wait', notice };
}

function planSearch(claim: PersistentVolumeClaim, view: ClaimView): Step {
  const { candidates, classes, unscheduled } = view;
  const className = classNameOf(claim);
  const storageClass = classes.find(({ metadata }) => metadata.name === className);
  const isDelayed = storageClass?.volumeBindingMode === 'WaitForFirstConsumer';
  // The scheduler chooses the volume of a delayed claim, together with the Pod's other volumes.
  const isUsable = ({ spec }: PersistentVolume): boolean =>
    !isDelayed || spec.claimRef !== undefined;
  const volume = findVolume(claim, candidates.filter(isUsable));
  if (volume !== undefined) return planBinding(claim, volume);

  // A claim that was created before the default class gets it now.
  const storageClassName = defaultClassOf(classes)?.metadata.name;
  if (className === undefined && storageClassName !== undefined) {
    return { kind: 'update', object: { ...claim, spec: { ...claim.spec, storageClassName } } };
  }
  if (!className) return wait(NO_CLASS);
  if (storageClass === undefined) {
    return wait(
      warning('ProvisioningFailed', `storageclass.storage.k8s.io "${className}" not found`),
    );
  }
  if (!isDelayed || annotation(claim, SELECTED_NODE) !== undefined) {
    return planProvisioning(claim, storageClass);
  }
  if (unscheduled.length === 0) return wait(NO_CONSUMER);
  const pods = `${unscheduled.length === 1 ? 'pod' : 'pods'} ${unscheduled.join()}`;
  return wait(normal('WaitForPodScheduled', `waiting for ${pods} to be scheduled`));
}

function planProvisioning(claim: PersistentVolumeClaim, { provisioner }: StorageClass): Step {
  if (provisioner.startsWith('kubernetes.io/')) {
    return wait(warning('ProvisioningFailed', `no volume plugin matched name: ${provisioner}`));
  }
  if (annotation(claim, WANTED_PROVISIONER) === provisioner) return NONE;
  const message =
    `Waiting for a volume to be created either by the external provisioner '${provisioner}' or ` +
    'manually by the system administrator. If volume creation is delayed, please verify that the ' +
    'provisioner is running and correctly registered.';
  const marks = { [WANTED_PROVISIONER]: provisioner, [WANTED_PROVISIONER_BETA]: provisioner };
  const notice = normal('ExternalProvisioning', message);
  return { kind: 'update', object: annotated(claim, marks), notice };
}

/** Plans the next step of a claim that names its volume. */
function planNamed(claim: PersistentVolumeClaim, volume: PersistentVolume | undefined): Step {
  if (volume === undefined) return NONE;
  if (isReservedFor(volume, claim)) return planBinding(claim, volume);
  const name = `"${volume.metadata.name}"`;
  if (volume.spec.claimRef !== undefined) {
    return wait(warning('FailedBinding', `volume ${name} already bound to a different claim.`));
  }
  const hasClass = (classNameOf(volume) ?? '') === (classNameOf(claim) ?? '');
  const why =
    unfitness(volume, claim) ?? (hasClass ? undefined : 'storageClassName does not match');
  if (why === undefined) return planBinding(claim, volume);
  return wait(warning('VolumeMismatch', `Cannot bind to requested volume ${name}: ${why}`));
}

function planBound(claim: PersistentVolumeClaim, volume: PersistentVolume | undefined): Step {
  const lost = (reason: string, message: string): Step => {
    if (claim.status.phase === 'Lost') return NONE;
    const object = { ...claim, status: { phase: 'Lost' as const } };
    return { kind: 'updateStatus', object, notice: warning(reason, message) };
  };
  if (volume === undefined) {
    const what = claim.spec.volumeName === undefined ? 'reference to' : 'its';
    const message = `Bound claim has lost ${what} PersistentVolume. Data on the volume is lost!`;
    return lost('ClaimLost', message);
  }
  if (volume.spec.claimRef === undefined || isReservedFor(volume, claim)) {
    return planBinding(claim, volume);
  }
  const message = 'Two claims are bound to the same volume, this one is bound incorrectly';
  return lost('ClaimMisbound', message);
}

function planBinding(claim: PersistentVolumeClaim, volume: PersistentVolume): Step {
  const byController = { [BOUND_BY_CONTROLLER]: 'yes' };
  const reserved = reservedFor(volume, claim);
  if (reserved !== undefined) return { kind: 'update', object: reserved };
  if (volume.status.phase !== 'Bound') {
    return { kind: 'updateStatus', object: { ...volume, status: { phase: 'Bound' } } };
  }
  if (annotation(claim, BIND_COMPLETED) === undefined) {
    const marks = { [BIND_COMPLETED]: 'yes', ...(claim.spec.volumeName ? {} : byController) };
    const spec = { ...claim.spec, volumeName: volume.metadata.name };
    return { kind: 'update', object: { ...annotated(claim, marks), spec } };
  }
  const { accessModes, capacity, volumeAttributesClassName } = volume.spec;
  // Once the claim is bound, these two fields belong to the resizer.
  const initial = { capacity, currentVolumeAttributesClassName: volumeAttributesClassName };
  const isBound = claim.status.phase === 'Bound';
  const status = {
    ...claim.status,
    phase: 'Bound' as const,
    accessModes,
    ...(!isBound && initial),
  };
  return sameStatus(status, claim.status)
    ? NONE
    : { kind: 'updateStatus', object: { ...claim, status } };
}
