/** The gates of Pods, the kinds that create them, autoscalers and devices. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const WORKLOAD_GATES = {
  AtomicWriteVolumeUserFields: { '1.37': 'fixedOff', '1.38': 'on' },
  CgroupNamespacesSupport: { '1.38': 'fixedOff' },
  CgroupOptions: { '1.38': 'fixedOff' },
  ClearingNominatedNodeNameAfterBinding: { '1.34': 'off', '1.35': 'on' },
  ClusterTrustBundleProjection: { '1.32': 'fixedOff', '1.37': 'on' },
  ContainerRestartRules: { '1.34': 'off', '1.35': 'on' },
  ContainerStopSignals: { '1.33': 'fixedOff', '1.38': 'on' },
  DeploymentReplicaSetTerminatingReplicas: { '1.33': 'off', '1.35': 'on' },
  DRAConsumableCapacity: { '1.34': 'off', '1.36': 'on' },
  DRADerivedAttributes: { '1.37': 'fixedOff' },
  DRADeviceBindingConditions: { '1.34': 'off', '1.36': 'on', '1.38': 'locked' },
  DRADeviceCompatibilityGroups: { '1.37': 'fixedOff' },
  DRADeviceTaintRules: { '1.35': 'fixedOff', '1.37': 'fixedOn', '1.38': 'locked' },
  DRADeviceTaints: {
    '1.33': 'fixedOff',
    '1.34': 'off',
    '1.36': 'on',
    '1.37': 'fixedOn',
    '1.38': 'locked',
  },
  DRAExtendedResource: { '1.34': 'off', '1.36': 'on', '1.37': 'locked' },
  DRAExtendedResourceCapacity: { '1.38': 'fixedOff' },
  DRAFractionalCapacityRange: { '1.37': 'fixedOff', '1.38': 'fixedOn' },
  DRAListTypeAttributes: { '1.36': 'fixedOff', '1.38': 'on' },
  DRANodeAllocatableResources: { '1.36': 'fixedOff' },
  DRAOptionalNodeOperations: { '1.37': 'fixedOff', '1.38': 'on' },
  DRAPartitionableDevices: { '1.33': 'fixedOff', '1.34': 'off', '1.36': 'on', '1.38': 'locked' },
  DRAPartitionableDevicesType: { '1.37': 'fixedOff' },
  DRASharedConsumableCapacity: { '1.38': 'fixedOff' },
  DynamicResourceAllocation: { '1.32': 'fixedOff', '1.34': 'fixedOn', '1.35': 'locked' },
  EmptyDirVolumeMode: { '1.37': 'fixedOff', '1.38': 'on' },
  EnvFiles: { '1.34': 'off', '1.35': 'on' },
  EvictionRequestAPI: { '1.37': 'fixedOff' },
  GenericWorkload: { '1.35': 'fixedOff' },
  GRPCContainerProbeTLS: { '1.37': 'fixedOff', '1.38': 'on' },
  H2CContainerProbe: { '1.37': 'fixedOff', '1.38': 'on' },
  HostnameOverride: { '1.34': 'off', '1.35': 'on', '1.37': 'locked' },
  HPAConfigurableTolerance: { '1.33': 'off', '1.35': 'on', '1.37': 'locked' },
  HPAGeneration: { '1.37': 'on', '1.38': 'locked' },
  HPAScaleToZero: { '1.32': 'off', '1.37': 'on' },
  ImageVolume: { '1.32': 'off', '1.35': 'on', '1.36': 'locked' },
  ImageVolumeWithDigest: { '1.35': 'fixedOff' },
  InPlacePodLevelResourcesVerticalScaling: { '1.35': 'off', '1.36': 'on', '1.38': 'locked' },
  InPlacePodVerticalScaling: { '1.32': 'off', '1.33': 'on', '1.35': 'locked' },
  InPlacePodVerticalScalingInitContainers: { '1.36': 'on', '1.37': 'locked' },
  InPlacePodVerticalScalingMemoryBackedVolumes: { '1.37': 'fixedOff', '1.38': 'on' },
  InPlacePodVerticalScalingSchedulerPreemption: { '1.37': 'fixedOff', '1.38': 'on' },
  JobManagedBy: { '1.32': 'fixedOn', '1.35': 'locked' },
  JobSuccessPolicy: { '1.32': 'fixedOn', '1.33': 'locked' },
  MatchLabelKeysInPodTopologySpreadSelectorMerge: { '1.34': 'on' },
  MaxUnavailableStatefulSet: { '1.32': 'fixedOff', '1.37': 'on' },
  MutablePodResourcesForSuspendedJobs: { '1.35': 'off', '1.36': 'on' },
  MutableSchedulingDirectivesForSuspendedJobs: { '1.35': 'off', '1.36': 'on' },
  NetworkIsolatedPods: { '1.38': 'fixedOff' },
  PodCertificateRequest: { '1.34': 'fixedOff', '1.37': 'fixedOn', '1.38': 'locked' },
  PodFailurePolicyName: { '1.38': 'fixedOff' },
  PodLevelResources: { '1.32': 'off', '1.34': 'on', '1.38': 'locked' },
  PodLevelResourcesFixDefaulting: { '1.37': 'on', '1.38': 'locked' },
  PodLevelResourcesFixInitContainerLimits: { '1.38': 'on' },
  PodLevelResourcesFixKubeletQOSClass: { '1.37': 'fixedOn', '1.38': 'locked' },
  PodLifecycleSleepActionAllowZero: { '1.32': 'off', '1.33': 'on', '1.34': 'locked' },
  PodObservedGenerationTracking: { '1.33': 'off', '1.34': 'on', '1.35': 'locked' },
  PodTopologyLabelsAdmission: { '1.33': 'fixedOff', '1.35': 'on' },
  ProcMountType: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  RelaxedDNSSearchValidation: { '1.32': 'off', '1.33': 'on', '1.34': 'locked' },
  ResourceHealthStatus: { '1.32': 'off', '1.36': 'on' },
  RestartAllContainersOnContainerExits: { '1.35': 'off', '1.36': 'on' },
  SELinuxChangePolicy: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  SELinuxMount: { '1.32': 'off', '1.37': 'on' },
  StatefulSetRecreateStrategy: { '1.37': 'fixedOff', '1.38': 'on' },
  SupplementalGroupsPolicy: { '1.32': 'off', '1.33': 'on', '1.35': 'locked' },
  UserNamespacesSupport: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  VolumeBindMountOptions: { '1.37': 'fixedOff' },
  WorkloadWithDeployment: { '1.38': 'fixedOff' },
  WorkloadWithJob: { '1.36': 'fixedOff' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const WORKLOAD_CHANGES = {
  /** A new Pod's AppArmor fields are not copied to annotations. */
  AppArmorFieldsOnly: '1.34',
  /** The labels and annotations of a Binding are validated as those of its Pod. */
  BindingMetadataValidation: '1.38',
  /** The target of a Binding must have a valid name. */
  BindingNameValidation: '1.37',
  /** An invalid `resourceClaimName` in a Pod's status is reported there, and not at `name`. */
  ClaimStatusNamePath: '1.36',
  /** Without ContainerRestartRules, a container's restart policy is dropped and not rejected. */
  ContainerRestartPolicyDropped: '1.34',
  /** An invalid user in a container's status is reported under `user`. */
  ContainerUserPath: '1.33',
  /** An update of a ReplicationController warns about its new template, not its old one. */
  ControllerWarnsOfNewTemplate: '1.38',
  /** The conditions in a CronJob's pod failure policy default to `True`. */
  CronJobConditionDefault: '1.34',
  /** Errors of resource.k8s.io have the paths and reasons of declarative validation. */
  DRADeclarativeValidation: '1.35',
  DRADriverCaseWarning: '1.35',
  /** A warning for a DeviceTaintRule whose empty selector matches every device. */
  DRAEmptySelectorWarning: '1.38',
  /** An invalid name of an attribute, capacity or counter is reported at its map. */
  DRAKeyErrorsAtMap: '1.36',
  /** A default outside a capacity's range is reported at `default`, and a step is positive. */
  DRAPolicyErrorsAtDefault: '1.37',
  /** The field selector `spec.pool.name` of ResourceSlices. */
  DRAPoolSelector: '1.37',
  /** Gates that are off drop a claim's tolerations and `distinctAttribute`, and keep its time. */
  DRARevisedClaimDrops: '1.35',
  /** A ResourceSlice has either devices or counter sets, with other limits. */
  DRASeparateCounterSlices: '1.35',
  /** The status of a ResourceClaim owns no metadata in `managedFields`. */
  DRAStatusOwnsNoMetadata: '1.35',
  /** Slashes in names, amounts, versions and the selector of a device are checked. */
  DRAStricterValues: '1.38',
  /** A device may have 16 taints, and they may have the effect `None`. */
  DRATaintEffectNone: '1.35',
  /** An empty name of a CSI or DRA driver is not also reported as malformed. */
  EmptyDriverNameOnlyRequired: '1.35',
  /** A suspended Job with no completions may finish without a start time. */
  EmptyJobWithoutStartTime: '1.33',
  /** A write through `/ephemeralcontainers` is recorded in `managedFields`. */
  EphemeralContainerOwners: '1.33',
  /** A resize needs no sign in the Pod's status that its kubelet supports it. */
  EveryNodeResizes: '1.38',
  /** The error for a changed Pod names what may change while it has scheduling gates. */
  GatedFieldsNamedMutable: '1.38',
  /** A PUT with the uid of a deleted object is 404, and not 409. */
  MissingObjectBeforeUid: '1.34',
  /** A claim's status may take a quota beyond its limit. */
  QuotaAdmitsClaimStatus: '1.33',
  /** The warning for a `gitRepo` volume says that it is disabled. */
  GitRepoDisabledWarning: '1.33',
  HPAAPIVersionValidation: '1.34',
  HPAMaxReplicasRequired: '1.36',
  HPAToleranceField: '1.33',
  /** The restart rules of an init container need a restart policy. */
  InitContainerRestartRules: '1.35',
  /** An init container that is no sidecar cannot have the resize policy `RestartContainer`. */
  InitResizePolicyValidation: '1.36',
  /** A changed `startTime` of a Job is reported as invalid, and not as required. */
  JobStartTimeInvalid: '1.36',
  JobStatusShowsSuccessCriteria: '1.34',
  /** Lifts `MemoryLimitDecreaseBan`. */
  MemoryLimitDecrease: '1.34',
  /** A resize cannot lower a memory limit without a restart. */
  MemoryLimitDecreaseBan: '1.33',
  MutableStatefulSetHistoryLimit: '1.33',
  /** The values in a required node affinity must be label values. */
  NodeSelectorValueValidation: '1.33',
  /** A write through `pods/status` that omits the status of the Pod's claims keeps it. */
  PodClaimStatusKept: '1.37',
  /** Invalid conditions of a Pod are reported under `status`, and not `metadata`. */
  PodConditionPath: '1.33',
  /** Pods have a `metadata.generation`. */
  PodGeneration: '1.33',
  /** The Status column shows a failed container before a completed one. */
  PodStatusShowsFailure: '1.35',
  /** `pods/status` drops gated fields, which before were dropped by the next update. */
  PodStatusWriteDropsFields: '1.33',
  PortNameWarning: '1.33',
  /** In warnings, a projection without items does not repeat the previous one's paths. */
  ProjectedPathsPerSource: '1.34',
  /** A repeated address in a Pod's status is not also reported as a duplicate. */
  RepeatedPodIPOnlyInvalid: '1.33',
  /** An extended resource of a container may map to several requests. */
  SeveralRequestsPerResource: '1.35',
  /** A change of a StatefulSet's immutable field is reported at that field. */
  StatefulSetFieldCauses: '1.37',
  StatefulSetServiceNameValidation: '1.33',
  /** The pod spec and the claim templates of a StatefulSet are validated. */
  StatefulSetTemplateValidation: '1.34',
  /** An image volume needs its `reference` in a template too. */
  TemplateImageReferenceRequired: '1.37',
  UnlimitedHistoryWarning: '1.33',
  /** The user in a container's status may have any unsigned 32-bit id. */
  UnsignedContainerUid: '1.37',
  /** A Pod with `hostUsers: false` cannot have `volumeDevices`. */
  UserNamespacesWithoutDevices: '1.34',
  /** The annotations that name a Workload come as a pair, and cannot change. */
  WorkloadAnnotationRules: '1.38',
} as const satisfies ChangeTable;
