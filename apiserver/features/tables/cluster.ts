/** The gates of the built-in kinds that are not workloads, and the handling of requests. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const CLUSTER_GATES = {
  ClusterTrustBundle: { '1.32': 'fixedOff', '1.37': 'fixedOn' },
  CoordinatedLeaderElection: { '1.32': 'fixedOff' },
  CrossNamespaceVolumeDataSource: { '1.32': 'fixedOff' },
  CSIControllerGetNodeInfo: { '1.38': 'fixedOff' },
  CSIServiceAccountTokenSecrets: { '1.35': 'on', '1.36': 'locked' },
  CSIVolumeHealth: { '1.32': 'fixedOff' },
  MutableCSINodeAllocatableCount: { '1.33': 'off', '1.35': 'on', '1.36': 'locked' },
  NodeDeclaredFeatures: { '1.35': 'off', '1.36': 'on', '1.37': 'locked' },
  PreferSameTrafficDistribution: { '1.33': 'off', '1.34': 'on', '1.35': 'locked' },
  RelaxedServiceNameValidation: { '1.34': 'off', '1.36': 'on', '1.37': 'locked' },
  ServiceCIDRStatusFieldWiping: { '1.36': 'on' },
  ShardedListAndWatch: { '1.36': 'off', '1.38': 'on' },
  StrictIPCIDRValidation: { '1.33': 'off', '1.36': 'on', '1.38': 'locked' },
  TokenRequestServiceAccountUIDValidation: { '1.34': 'fixedOn' },
  VolumeAttributesClass: { '1.32': 'off', '1.34': 'fixedOn', '1.36': 'locked' },
  VolumeLimitScaling: { '1.35': 'fixedOff', '1.37': 'on' },
  WatchList: { '1.32': 'on', '1.33': 'off', '1.34': 'on', '1.38': 'locked' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const CLUSTER_CHANGES = {
  /** Every kind warns of addresses that are not canonical, and IPv6 EndpointSlices reject them. */
  AddressWarnings: '1.33',
  /** The warning for an ambiguous address calls it invalid. */
  AmbiguousAddressIsInvalid: '1.36',
  /** The columns of a Node show its architecture, and those of an IngressClass the default. */
  ArchitectureAndDefaultColumns: '1.36',
  /** A list with a malformed resourceVersion is a 400, not a 500. */
  BadListVersionIsBadRequest: '1.33',
  /** A malformed shard selector is a 400, not a 500. */
  BadShardIsBadRequest: '1.38',
  /** Lists of custom resources and of metadata have `shardInfo` too. */
  ShardInfoInAllLists: '1.38',
  /** A watch whose initial events end with a bookmark can be a Table. */
  WatchListAsTable: '1.34',
  /** The watch cache serves later pages, and ignores their limit at resourceVersion 0. */
  ContinueFromCache: '1.34',
  /** A label selector's set may end in two commas, and errors about labels count bytes. */
  RevisedLabelSelectors: '1.35',
  /** A CSINode's errors are at `spec.drivers`, and a repeated pod CIDR is no Duplicate. */
  CorrectedNodeCauses: '1.33',
  /** Errors in the status of claims and certificate requests name their fields. */
  CorrectedStatusCauses: '1.34',
  /** RuntimeClasses, StorageClasses and VolumeAttachments are validated declaratively too. */
  DeclarativeClassValidation: '1.36',
  EndpointsDeprecation: '1.33',
  ExternalIPsDeprecation: '1.36',
  /** Warnings of the fields that a headless Service ignores. */
  HeadlessServiceWarnings: '1.34',
  /** Metadata has no `creationTimestamp: null`. The type table decides this for stored kinds. */
  OmitsUnsetTimestamp: '1.34',
  PreferCloseDeprecation: '1.35',
  /** The age of a ResourceQuota is its last column, not its second. */
  QuotaAgeColumnLast: '1.33',
  /** A warning for a quota whose requests exceed its limits. */
  QuotaRequestWarnings: '1.35',
  /** The path of an error in a RuntimeClass's tolerations has `tolerations` only once. */
  RuntimeClassTolerationPath: '1.35',
  ServiceAccountsWithoutSecretsColumn: '1.35',
  /** The quota scope `VolumeAttributesClass`. */
  VolumeAttributesClassScope: '1.33',
  /** Clearing a Node's pod CIDRs is invalid, and not forbidden. */
  ClearedPodCidrsInvalid: '1.38',
  /** Errors name `attachRequired` as it is spelled, and a capacity's class as required. */
  CorrectedStorageCauses: '1.38',
  /** ClusterTrustBundles and PodCertificateRequests have a `metadata.generation`. */
  CertificateGenerations: '1.38',
  /** The error for a changed `roleRef` is that of other immutable fields. */
  RoleRefImmutable: '1.37',
} as const satisfies ChangeTable;
