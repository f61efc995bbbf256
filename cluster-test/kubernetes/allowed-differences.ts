/**
 * Every way in which keelson may differ from the kube-apiserver that it is compared with. keelson
 * serves 1.36; paths in the reasons are those of kubernetes/kubernetes at that release.
 */
import type { Aspect, Difference } from './compare';

/** A difference is allowed if it matches every pattern that an entry has. */
export interface AllowedDifference {
  readonly reason: string;
  /** The minor version from which kube-apiserver behaves as keelson does. */
  readonly changedIn?: number;
  readonly caseName: RegExp;
  readonly aspects: readonly Aspect[];
  readonly at?: RegExp;
  readonly keelson?: RegExp;
  readonly reference?: RegExp;
}

/**
 * Gates that 1.34 has off and 1.36 has on (pkg/features/kube_features.go). An older server runs
 * with them, so that their rules are compared rather than excused.
 */
const GATES_ENABLED_BY_1_36: readonly string[] = [
  'ContainerRestartRules',
  'DRAConsumableCapacity',
  'DRADeviceBindingConditions',
  'DRADeviceTaints',
  'DRAExtendedResource',
  'DRAPartitionableDevices',
  'DeploymentReplicaSetTerminatingReplicas',
  'EnvFiles',
  'HPAConfigurableTolerance',
  'HostnameOverride',
  'ImageVolume',
  'MutableCSINodeAllocatableCount',
  'RelaxedServiceNameValidation',
  'ResourceHealthStatus',
  'StrictIPCIDRValidation',
];

const ALLOWED: readonly AllowedDifference[] = [];

/** The feature gates to enable on a kube-apiserver of this version. */
export function featureGatesFor(version: string): readonly string[] {
  return minorOf(version) < 36 ? GATES_ENABLED_BY_1_36 : [];
}

/** Why a difference from a server of this version is allowed; undefined if it is not. */
export function allowanceFor(
  caseName: string,
  difference: Difference,
  version: string,
): string | undefined {
  return ALLOWED.find(
    (entry) =>
      minorOf(version) < (entry.changedIn ?? Infinity) &&
      entry.caseName.test(caseName) &&
      entry.aspects.includes(difference.aspect) &&
      (['at', 'keelson', 'reference'] as const).every(
        (part) => entry[part]?.test(difference[part]) ?? true,
      ),
  )?.reason;
}

function minorOf(version: string): number {
  return Number(version.split('.')[1]);
}
