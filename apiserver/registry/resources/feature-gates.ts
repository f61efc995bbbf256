/**
 * The feature gates that rules depend on, with the names and defaults of Kubernetes 1.36 (k8s:
 * pkg/features/kube_features.go). Other gates have no branch in keelson: it implements their
 * default. Before enabling a gate, add the validation of its fields.
 */
import type { KubernetesObject } from '../../machinery/object';
import { all, ofObject, type Fill } from './defaults/fill';

const FEATURE_GATES = {
  ClusterTrustBundleProjection: false,
  ContainerStopSignals: false,
  CoordinatedLeaderElection: false,
  CrossNamespaceVolumeDataSource: false,
  DRAListTypeAttributes: false,
  DRANodeAllocatableResources: false,
  GenericWorkload: false,
  ImageVolumeWithDigest: false,
  MaxUnavailableStatefulSet: false,
  PodCertificateRequest: false,
  RelaxedServiceNameValidation: true,
  SELinuxMount: false,
  VolumeLimitScaling: false,
};

/** The name of a feature gate. */
export type FeatureGate = keyof typeof FEATURE_GATES;

/** Whether a feature gate is on. */
export function isEnabled(gate: FeatureGate): boolean {
  return FEATURE_GATES[gate];
}

/** Removes a gate's fields with `drop` unless the gate is on. */
export function gated(gate: FeatureGate, drop: Fill): Fill {
  return isEnabled(gate) ? all() : drop;
}

/**
 * Drops gated fields from a write without an error, unless the stored object already uses the
 * feature. Takes one {@link gated} fill per feature, which returns its argument if no field is set.
 */
export function dropping(
  features: readonly Fill[],
): (object: KubernetesObject, old?: KubernetesObject) => KubernetesObject {
  const drops = features.map(ofObject);
  return (object, old) =>
    drops.reduce((kept, drop) => {
      const dropped = drop(kept);
      return dropped === kept || (old !== undefined && drop(old) !== old) ? kept : dropped;
    }, object);
}
