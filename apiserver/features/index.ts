/** Kubernetes versions and their feature gates, as data (layer 1). */
export {
  decidesRequests,
  featureGatesOf,
  gateProblem,
  isLackedFeature,
  newestVersionFor,
  settableGates,
  supersededWarning,
  type FeatureGate,
  type FeatureGates,
  type FeatureSettings,
} from './feature-gates';
export { objectsFor, onlyWith } from './gated-objects';
export {
  DEFAULT_KUBERNETES_VERSION,
  isAtLeast,
  KUBERNETES_VERSIONS,
  LATEST_KUBERNETES_VERSION,
  parseKubernetesVersion,
  type KubernetesVersion,
} from './kubernetes-versions';
