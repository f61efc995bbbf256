/** Why a claim gets no new volume, in the words of the CSI provisioner. Pure. */
import type {
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
  VolumeAttributesClass,
} from '../../apiserver/controllers';
import { isTrueAt, textAt } from '../../apiserver/machinery/fields';
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { normal, warning, type Notice } from '../notices';
import { sizeOf } from '../volume-matching';
import { PROVISIONER } from './default-class';

/** The API group of VolumeSnapshots. */
export const SNAPSHOT_GROUP = 'snapshot.storage.k8s.io';

/** The objects that a claim names, if they exist. */
export interface Prerequisites {
  readonly storageClass: StorageClass;
  readonly attributesClass: VolumeAttributesClass | undefined;
  readonly snapshot: KubernetesObject | undefined;
  /** The claim to clone, and its volume. */
  readonly original: PersistentVolumeClaim | undefined;
  readonly originalVolume: PersistentVolume | undefined;
}

/** What fills a claim's volume. */
export function sourceOf({
  spec,
}: PersistentVolumeClaim): 'nothing' | 'clone' | 'snapshot' | 'populator' {
  const source = spec.dataSourceRef ?? spec.dataSource;
  if (source === undefined) return 'nothing';
  const { apiGroup, kind } = source;
  if (!apiGroup && kind === 'PersistentVolumeClaim') return 'clone';
  return apiGroup === SNAPSHOT_GROUP && kind === 'VolumeSnapshot' ? 'snapshot' : 'populator';
}

/** The Event that says why the claim stays Pending; undefined if it can have a volume. */
export function provisioningObstacle(
  claim: PersistentVolumeClaim,
  found: Prerequisites,
): Notice | undefined {
  if (sourceOf(claim) === 'populator') {
    return normal('Provisioning', 'Assuming an external populator will provision the volume');
  }
  const problem =
    (claim.spec.selector && 'claim Selector is not supported') ??
    accessProblem(claim, found.storageClass) ??
    sourceProblem(claim, found) ??
    attributesProblem(claim, found.attributesClass);
  return provisioningFailure(found.storageClass, problem);
}

/** The Event for a provisioner's error, if it has one. */
export function provisioningFailure(
  { metadata }: StorageClass,
  problem: string | undefined,
): Notice | undefined {
  if (problem === undefined) return undefined;
  const subject = `failed to provision volume with StorageClass "${metadata.name}"`;
  return warning('ProvisioningFailed', `${subject}: ${problem}`);
}

/** Why the VolumeAttributesClass that a claim names cannot be applied. */
export function attributesProblem(
  { spec: { volumeAttributesClassName: name } }: PersistentVolumeClaim,
  found: VolumeAttributesClass | undefined,
): string | undefined {
  if (!name || found?.driverName === PROVISIONER) return undefined;
  if (found === undefined) return `volumeattributesclasses.storage.k8s.io "${name}" not found`;
  return `VolumeAttributesClass ${name} is for the driver ${found.driverName}, not ${PROVISIONER}`;
}

/** The default class has this parameter, because no usual default class offers `ReadWriteMany`. */
function accessProblem(
  { spec }: PersistentVolumeClaim,
  { parameters }: StorageClass,
): string | undefined {
  if (parameters?.['access'] !== 'single-writer') return undefined;
  if (spec.accessModes?.includes('ReadWriteMany') !== true) return undefined;
  return `ReadWriteMany is not supported; create another class with the provisioner ${PROVISIONER}`;
}

function sourceProblem(claim: PersistentVolumeClaim, found: Prerequisites): string | undefined {
  const { kind = '', name = '' } = claim.spec.dataSource ?? {};
  let problem: string | undefined;
  if (sourceOf(claim) === 'clone') problem = cloneProblem(claim, found);
  if (sourceOf(claim) === 'snapshot') problem = snapshotProblem(claim, found.snapshot);
  return problem && `error getting handle for DataSource Type ${kind} by Name ${name}: ${problem}`;
}

function cloneProblem(
  { spec }: PersistentVolumeClaim,
  { original, originalVolume }: Prerequisites,
): string | undefined {
  if (original === undefined) return 'the claim does not exist';
  if (original.metadata.deletionTimestamp !== undefined) return 'the claim is being deleted';
  if (original.status.phase !== 'Bound') return 'the claim is not bound';
  if (originalVolume?.spec.csi?.driver !== PROVISIONER) return 'its volume has another driver';
  if (original.spec.volumeMode !== spec.volumeMode) return 'the claim has another volumeMode';
  const isTooSmall = sizeOf(spec.resources?.requests) < sizeOf(original.spec.resources?.requests);
  return isTooSmall ? 'the claim is larger than the requested size' : undefined;
}

function snapshotProblem(
  { spec }: PersistentVolumeClaim,
  snapshot: KubernetesObject | undefined,
): string | undefined {
  if (snapshot === undefined) return 'the snapshot does not exist';
  if (snapshot.metadata.deletionTimestamp !== undefined) return 'the snapshot is being deleted';
  if (!isTrueAt(snapshot, 'status', 'readyToUse')) {
    return 'the snapshot is not ready; keelson takes no snapshots, so set its status.readyToUse';
  }
  const storage = textAt(snapshot, 'status', 'restoreSize');
  const isTooSmall = sizeOf(spec.resources?.requests) < sizeOf({ storage });
  return isTooSmall ? 'the snapshot is larger than the requested size' : undefined;
}
