/** The gates of endpoints, default roles and admission plugins. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const SERVER_GATES = {
  AuthorizePodWebsocketUpgradeCreatePermission: { '1.35': 'on', '1.38': 'locked' },
  ComponentFlagz: { '1.32': 'off', '1.36': 'on' },
  ComponentStatusz: { '1.32': 'off', '1.36': 'on' },
  DRAResourceClaimGranularStatusAuthorization: { '1.36': 'on' },
  KubeletFineGrainedAuthz: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  KubeletServiceAccountTokenForCredentialProviders: { '1.33': 'fixedOff', '1.34': 'fixedOn' },
  MultiCIDRServiceAllocator: { '1.32': 'fixedOff', '1.33': 'fixedOn', '1.34': 'locked' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const SERVER_CHANGES = {
  /** An object whose namespace is gone can be updated. */
  UpdatesWithoutNamespace: '1.37',
  /** `view`, `edit` and `system:node` cover the Events of `events.k8s.io`. */
  EventsGroupInRoles: '1.35',
  /** The flow schemas for leader election by Endpoints and ConfigMaps are gone. */
  LeaseOnlyFlowSchemas: '1.34',
  /** The roles for leader locks have no rules for ConfigMaps. */
  LeaseOnlyLeaderRoles: '1.35',
  /** `system:monitoring` may read `nodes/metrics`. */
  MonitoringOfKubelets: '1.34',
  PodResizeValidator: '1.36',
  /** Volume controllers cannot read Services, and claim protection writes a claim's status. */
  RevisedVolumeRoles: '1.36',
  /** `system:monitoring` has `/flagz` and `/statusz` in the rule of its other paths. */
  SingleMonitoringRule: '1.36',
  /** `/version` has the emulated and the minimum compatible version. */
  VersionCompatibilityFields: '1.33',
  /** The order of two rules of `system:node-proxier`. */
  ProxierEventsAfterCidrs: '1.38',
  /** The response to a deletion, binding or eviction has the `resourceVersion` of its write. */
  RevisionInSuccess: '1.38',
  /** The 404 for an unknown path is a Status, and not plain text. */
  UnknownPathsAsStatus: '1.38',
  /** A LimitRange applies only to the amounts that an update or a resize changes. */
  LimitsSpareUnchanged: '1.38',
  /** A Pod with some amounts of its own must still state the others that a quota limits. */
  QuotaBesidePodLevel: '1.38',
  /** A resize must fit its Node only if it changes a request. */
  ResizeFitsOnlyIfChanged: '1.38',
  /** `enforce-mountable-secrets` covers the Secrets of projections and of storage drivers too. */
  EverySecretMountable: '1.38',
} as const satisfies ChangeTable;
