/** The gates of Pods, the kinds that create them, autoscalers and devices. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const WORKLOAD_GATES = {
  ClearingNominatedNodeNameAfterBinding: { '1.34': 'off', '1.35': 'on' },
  ClusterTrustBundleProjection: { '1.32': 'fixedOff' },
  ContainerRestartRules: { '1.34': 'off', '1.35': 'on' },
  ContainerStopSignals: { '1.33': 'fixedOff' },
  DeploymentReplicaSetTerminatingReplicas: { '1.33': 'off', '1.35': 'on' },
  DRAAdminAccess: { '1.32': 'fixedOff', '1.34': 'on', '1.36': 'locked' },
  DRAConsumableCapacity: { '1.34': 'off', '1.36': 'on' },
  DRADeviceBindingConditions: { '1.34': 'off', '1.36': 'on' },
  DRADeviceTaints: { '1.33': 'fixedOff', '1.34': 'off', '1.36': 'on' },
  DRAExtendedResource: { '1.34': 'off', '1.36': 'on' },
  DRAListTypeAttributes: { '1.36': 'fixedOff' },
  DRANodeAllocatableResources: { '1.36': 'fixedOff' },
  DRAPartitionableDevices: { '1.33': 'fixedOff', '1.34': 'off', '1.36': 'on' },
  DynamicResourceAllocation: { '1.32': 'fixedOff', '1.34': 'fixedOn', '1.35': 'locked' },
  EnvFiles: { '1.34': 'off', '1.35': 'on' },
  GenericWorkload: { '1.35': 'fixedOff' },
  HostnameOverride: { '1.34': 'off', '1.35': 'on' },
  HPAConfigurableTolerance: { '1.33': 'off', '1.35': 'on' },
  ImageVolume: { '1.32': 'off', '1.35': 'on', '1.36': 'locked' },
  ImageVolumeWithDigest: { '1.35': 'fixedOff' },
  InPlacePodLevelResourcesVerticalScaling: { '1.35': 'off', '1.36': 'on' },
  InPlacePodVerticalScaling: { '1.32': 'off', '1.33': 'on', '1.35': 'locked' },
  InPlacePodVerticalScalingInitContainers: { '1.36': 'on' },
  JobManagedBy: { '1.32': 'fixedOn', '1.35': 'locked' },
  JobSuccessPolicy: { '1.32': 'fixedOn', '1.33': 'locked' },
  MatchLabelKeysInPodTopologySpreadSelectorMerge: { '1.34': 'on' },
  MaxUnavailableStatefulSet: { '1.32': 'fixedOff' },
  MutablePodResourcesForSuspendedJobs: { '1.35': 'off', '1.36': 'on' },
  MutableSchedulingDirectivesForSuspendedJobs: { '1.35': 'off', '1.36': 'on' },
  PodCertificateRequest: { '1.34': 'fixedOff' },
  PodLevelResources: { '1.32': 'off', '1.34': 'on' },
  PodLifecycleSleepActionAllowZero: { '1.32': 'off', '1.33': 'on', '1.34': 'locked' },
  PodObservedGenerationTracking: { '1.33': 'off', '1.34': 'on', '1.35': 'locked' },
  ProcMountType: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  RelaxedDNSSearchValidation: { '1.32': 'off', '1.33': 'on', '1.34': 'locked' },
  ResourceHealthStatus: { '1.32': 'off', '1.36': 'on' },
  RestartAllContainersOnContainerExits: { '1.35': 'off', '1.36': 'on' },
  SELinuxChangePolicy: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  SELinuxMount: { '1.32': 'off' },
  SupplementalGroupsPolicy: { '1.32': 'off', '1.33': 'on', '1.35': 'locked' },
  UserNamespacesSupport: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const WORKLOAD_CHANGES = {
  /** An empty name of a CSI or DRA driver is not also reported as malformed. */
  EmptyDriverNameOnlyRequired: '1.35',
  /** Pods have a `metadata.generation`. */
  PodGeneration: '1.33',
} as const satisfies ChangeTable;
