/**
 * The rest of Kubernetes' gates, of all its components. No code asks for them. They are listed so
 * that a cluster's own `--feature-gates` are accepted wherever they change nothing.
 */
import type { GateHistory } from '../gate-history';
import { KUBERNETES_VERSIONS, type KubernetesVersion } from '../kubernetes-versions';

/** By version, the gates that it added, or whose default it changed. */
const DEFAULTS: Readonly<Record<KubernetesVersion, Record<'fixedOn' | 'fixedOff', string>>> = {
  '1.32': {
    fixedOn: `
      APIListChunking APIResponseCompression APIServerIdentity APIServerTracing
      AdmissionWebhookMatchConditions AggregatedDiscoveryEndpoint
      AnonymousAuthConfigurableEndpoints AnyVolumeDataSource AppArmor AppArmorFields
      AuthorizeNodeWithSelectors AuthorizeWithSelectors BtreeWatchCache CPUManager
      CPUManagerPolicyBetaOptions CPUManagerPolicyOptions CSIMigrationPortworx ComponentSLIs
      ConsistentListFromCache ContainerCheckpoint ContextualLogging CronJobsScheduledAnnotation
      CustomResourceFieldSelectors DevicePluginCDIDevices DisableCloudProviders
      DisableKubeletCloudCredentialProviders EfficientWatchResumption ElasticIndexedJob
      ExecProbeTimeout GracefulNodeShutdown GracefulNodeShutdownBasedOnPodPriority
      HonorPVReclaimPolicy ImageMaximumGCAge JobBackoffLimitPerIndex JobPodFailurePolicy
      JobPodReplacementPolicy KubeProxyDrainingTerminatingNodes KubeletCgroupDriverFromCRI
      KubeletSeparateDiskGC KubeletTracing LoadBalancerIPMode LogarithmicScaleDown
      LoggingBetaOptions MatchLabelKeysInPodAffinity MatchLabelKeysInPodTopologySpread
      MemoryManager NFTablesProxyMode NodeInclusionPolicyInPodTopologySpread NodeSwap OpenAPIEnums
      PDBUnhealthyPodEvictionPolicy PersistentVolumeLastPhaseTransitionTime PodDeletionCost
      PodDisruptionConditions PodIndexLabel PodLifecycleSleepAction
      PodReadyToStartContainersCondition PodSchedulingReadiness PortForwardWebsockets
      RecoverVolumeExpansionFailure RecursiveReadOnlyMounts RelaxedEnvironmentVariableValidation
      ReloadKubeletServerCertificateFile RemainingItemCount ResilientWatchCacheInitialization
      RetryGenerateName RotateKubeletServerCertificate SELinuxMountReadWriteOncePod
      SchedulerQueueingHints SeparateCacheWatchRPC SeparateTaintEvictionController
      ServiceAccountTokenJTI ServiceAccountTokenNodeBinding
      ServiceAccountTokenNodeBindingValidation ServiceAccountTokenPodNodeInfo
      ServiceTrafficDistribution SidecarContainers SizeMemoryBackedVolumes
      StatefulSetAutoDeletePVC StatefulSetStartOrdinal StorageNamespaceIndex StorageVersionHash
      StrictCostEnforcementForVAP StrictCostEnforcementForWebhooks
      StructuredAuthenticationConfiguration StructuredAuthorizationConfiguration SystemdWatchdog
      TopologyAwareHints TopologyManagerPolicyBetaOptions TopologyManagerPolicyOptions
      TranslateStreamCloseWebsocketRequests UnauthenticatedHTTP2DOSMitigation WatchBookmark
      WinOverlay WindowsHostNetwork`,
    fixedOff: `
      APIServingWithRoutine AllAlpha AllowDNSOnlyNodeCSR
      AllowInsecureKubeletCertificateSigningRequests AllowOverwriteTerminationGracePeriodSeconds
      AllowServiceLBStatusOnNonLB AllowUnsafeMalformedObjectDeletion CBORServingAndStorage
      CPUManagerPolicyAlphaOptions ClientsAllowCBOR ClientsPreferCBOR
      CloudControllerManagerWebhook ConcurrentWatchObjectDecode CustomCPUCFSQuotaPeriod
      DRAAdminAccess DRAResourceClaimDeviceStatus DisableAllocatorDualWrite EventedPLEG
      ExternalServiceAccountTokenSigner InPlacePodVerticalScalingAllocatedStatus
      InPlacePodVerticalScalingExclusiveCPUs InTreePluginPortworxUnregister
      InformerResourceVersion KMSv1 KubeletCrashLoopBackOffMax KubeletInUserNamespace
      KubeletPodResourcesDynamicResources KubeletPodResourcesGet
      KubeletRegistrationGetOnExistsOnly LocalStorageCapacityIsolationFSQuotaMonitoring
      LoggingAlphaOptions MemoryQoS MutatingAdmissionPolicy NodeLogQuery
      PodAndContainerStatsFromCRI PodLogsQuerySplitStreams QOSReserved RemoteRequestHeaderUID
      RuntimeClassInImageCriApi SchedulerAsyncPreemption ServiceAccountNodeAudienceRestriction
      StorageVersionAPI TopologyManagerPolicyAlphaOptions UnknownVersionInteroperabilityProxy
      UserNamespacesPodSecurityStandards VolumeCapacityPriority
      WatchCacheInitializationPostStartHook WatchFromStorageWithoutResourceVersion WatchListClient
      WinDSR WindowsCPUAndMemoryAffinity WindowsGracefulNodeShutdown`,
  },
  '1.33': {
    fixedOn: `
      AggregatedDiscoveryRemoveBetaType AllowParsingUserUIDFromCertAuth
      DRAResourceClaimDeviceStatus DeclarativeValidation DisableCPUQuotaWithExclusiveCPUs
      InOrderInformers RemoteRequestHeaderUID SchedulerAsyncPreemption SchedulerPopFromBackoffQ
      ServiceAccountNodeAudienceRestriction StreamingCollectionEncodingToJSON
      StreamingCollectionEncodingToProtobuf WinDSR`,
    fixedOff: `
      DRAPrioritizedList DeclarativeValidationTakeover KubeletEnsureSecretPulledImages KubeletPSI
      LegacySidecarContainers ListFromCacheSnapshot ReduceDefaultCrashLoopBackOffDecay
      SeparateCacheWatchRPC StorageCapacityScoring WindowsHostNetwork`,
  },
  '1.34': {
    fixedOn: `
      DRAAdminAccess DRAPrioritizedList DRASchedulerFilterTimeout DetectCacheInconsistency
      DisableAllocatorDualWrite ExternalServiceAccountTokenSigner KubeletPSI
      KubeletPodResourcesDynamicResources KubeletPodResourcesGet
      KubeletPodResourcesListUseActivePods ListFromCacheSnapshot PreventStaticPodAPIReferences
      ProbeHostPodSecurityStandards SizeBasedListCostEstimate
      StatefulSetSemanticRevisionComparison StructuredAuthenticationConfigurationEgressSelector
      WindowsGracefulNodeShutdown`,
    fixedOff: `
      InPlacePodVerticalScalingExclusiveMemory NominatedNodeNameForExpectation
      SchedulerAsyncAPICalls`,
  },
  '1.35': {
    fixedOn: `
      InOrderInformersBatchProcess InformerResourceVersion KubeletCrashLoopBackOffMax
      KubeletEnsureSecretPulledImages NominatedNodeNameForExpectation OpportunisticBatching
      StructuredAuthenticationConfigurationJWKSMetrics WatchListClient`,
    fixedOff: `
      CRDObservedGenerationTracking ChangeContainerStatusOnKubeletRestart
      CloudControllerManagerWatchBasedRoutesReconciliation ConstrainedImpersonation GangScheduling
      MutablePVNodeAffinity TaintTolerationComparisonOperators UserNamespacesHostNetworkSupport`,
  },
  '1.36': {
    fixedOn: `
      AllowServiceExternalIPs AtomicFIFO CRDObservedGenerationTracking ClientsAllowCARotation
      ClientsAllowTLSCacheGC ConstrainedImpersonation CustomCPUCFSQuotaPeriod
      DeclarativeValidationBeta ExtendWebSocketsToKubelet MutatingAdmissionPolicy NodeLogQuery
      PLEGOnDemandRelist ReloadKubeletClientCAFile ResourceHealthStatusMessage
      StaleControllerConsistencyDaemonSet StaleControllerConsistencyJob
      StaleControllerConsistencyReplicaSet StaleControllerConsistencyStatefulSet
      UnknownVersionInteroperabilityProxy UnlockWhileProcessingFIFO
      WatchCacheInitializationPostStartHook`,
    fixedOff: `
      CRIListStreaming ControllerManagerReleaseLeaderElectionLockOnExit DRAResourcePoolStatus
      DRAWorkloadResourceClaims ManifestBasedAdmissionControlConfig NativeHistograms
      PodLevelResourceManagers PodsAPI TopologyAwareWorkloadScheduling
      WorkloadAwarePreemption`,
  },
  '1.37': {
    fixedOn: `
      AllowUnsafeMalformedObjectDeletion ConcurrentWatchObjectDecode EtcdRangeStream
      HPAOptimizedSelectorStore HugepageAwareEviction KubeProxyIPVS KubeletInUserNamespace
      ManifestBasedAdmissionControlConfig MemoryQoS NFTablesNetlink NativeHistograms
      NodeControllerLeaseCircuitBreaker PodsAPI StaleControllerConsistencyHPA
      StorageCapacityScoring WatchListCompression WebhookRoundTripLoadBalancing`,
    fixedOff: `
      APIServerWebhookAuthenticationToken CompositePodGroup
      ConsistentListFromCacheSkipTimeoutFallback DefaultPodSysctls InterPodAffinityHostnameFastPath
      KubeProxyNFTablesLocalhostNodePorts KubeletAllocatedPodsEndpoint NodeLifecycleConditions
      PodGroupPreemptionPolicy SchedulerPreQueueingHints`,
  },
  '1.38': {
    fixedOn: `
      AllocatorPoolBufferCap CRIListStreaming ClientsAllowConnectionPool
      ClientsAllowConnectionPoolFailureAvoidance ConsistentGetFromCache DefaultPodSysctls
      KubeProxyNFTablesLocalhostNodePorts OpenAPIV2LazyBuild SchedulerPreQueueingHints
      WatchCacheStallResume WatchFromStorageWithoutPrevKV
      WatchListClientConcurrentDecoding WindowsCPUAndMemoryAffinity`,
    fixedOff: `
      CSIGlobalMountReconstruction CertificateSigningRequestMLDSA
      CloudNodeAdditionalLabelsReconciliation ConditionalAuthorization ContainerScopedProbes
      DRAPreemption DynamicContainers DynamicNodeLocalEphemeralVolumes InPlaceNodeResourceResize
      KubeAPIServerWorkloadsTrust KubeServingCertificatesSigner LeaderElectionRecovery
      ManagedFieldsOptOut ManagedFieldsOptOutClient NodeMemoryReservationPolicy PerPodPIDLimit
      PodCertificateMLDSA RequestCostAggregation SecurityProfileOCI ServiceAccountTokenMLDSA
      WorkloadControlledSwap`,
  },
};

/** Gates whose feature keelson lacks, so that they can be turned off although they are on. */
export const LACKED_GATES: readonly string[] = [
  'AllowUnsafeMalformedObjectDeletion',
  'APIServerIdentity',
  'APIServerTracing',
  'ConstrainedImpersonation',
  'ExternalServiceAccountTokenSigner',
  'ManifestBasedAdmissionControlConfig',
  'NativeHistograms',
  'UnknownVersionInteroperabilityProxy',
  'WatchListCompression',
];

/** Undefined for a name that is not listed here. */
export function otherGateHistory(name: string): GateHistory | undefined {
  const changes = KUBERNETES_VERSIONS.flatMap((version) =>
    (['fixedOn', 'fixedOff'] as const)
      .filter((state) => DEFAULTS[version][state].trim().split(/\s+/).includes(name))
      .map((state) => [version, state] as const),
  );
  return changes.length === 0 ? undefined : Object.fromEntries(changes);
}
