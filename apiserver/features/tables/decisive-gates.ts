/**
 * Which gates decide whether the API server accepts a request or keeps its fields. Those that code
 * asks for do, and those of `other-gates.ts` do not, with these exceptions.
 */

/** Gates that code asks for, but that steer a kubelet or a controller. */
export const GATES_OF_OTHER_COMPONENTS: readonly string[] = [
  'CSIVolumeHealth',
  'DisableNodeKubeProxyVersion',
  'GitRepoVolumeDriver',
  'ImageVolumeWithDigest',
  'KubeletFineGrainedAuthz',
  'KubeletServiceAccountTokenForCredentialProviders',
  'OrderedNamespaceDeletion',
  'PersistentVolumeClaimUnusedSinceTime',
  'PodLevelResourcesFixKubeletQOSClass',
];

/** Gates that no code asks for, but that change validation, admission or access in Kubernetes. */
export const OTHER_DECISIVE_GATES: readonly string[] = `
  AllAlpha AllBeta AllowServiceLBStatusOnNonLB AllowUnsafeMalformedObjectDeletion
  AnonymousAuthConfigurableEndpoints AnyVolumeDataSource AuthorizeWithSelectors
  CBORServingAndStorage ConditionalAuthorization ConstrainedImpersonation
  CustomResourceFieldSelectors DRAAdminAccess DRAPrioritizedList DRAResourceClaimDeviceStatus
  DRAResourcePoolStatus DRAWorkloadResourceClaims JobBackoffLimitPerIndex JobPodReplacementPolicy
  ManifestBasedAdmissionControlConfig MatchLabelKeysInPodAffinity MatchLabelKeysInPodTopologySpread
  MutablePVNodeAffinity MutatingAdmissionPolicy NodeInclusionPolicyInPodTopologySpread
  PodLifecycleSleepAction PodLogsQuerySplitStreams ProbeHostPodSecurityStandards
  RecoverVolumeExpansionFailure RecursiveReadOnlyMounts RelaxedEnvironmentVariableValidation
  ServiceAccountTokenNodeBinding ServiceAccountTokenNodeBindingValidation
  ServiceTrafficDistribution SidecarContainers StrictCostEnforcementForVAP
  StrictCostEnforcementForWebhooks TaintTolerationComparisonOperators
  UserNamespacesHostNetworkSupport UserNamespacesPodSecurityStandards`
  .trim()
  .split(/\s+/);
