/** The gates of endpoints, default roles and admission plugins. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const SERVER_GATES = {
  AuthorizePodWebsocketUpgradeCreatePermission: { '1.35': 'on' },
  ComponentFlagz: { '1.32': 'off', '1.36': 'on' },
  ComponentStatusz: { '1.32': 'off', '1.36': 'on' },
  DRAResourceClaimGranularStatusAuthorization: { '1.36': 'on' },
  KubeletFineGrainedAuthz: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  KubeletServiceAccountTokenForCredentialProviders: { '1.33': 'fixedOff', '1.34': 'fixedOn' },
  MultiCIDRServiceAllocator: { '1.32': 'fixedOff', '1.33': 'fixedOn', '1.34': 'locked' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const SERVER_CHANGES = {
  /** The flow schemas for leader election by Endpoints and ConfigMaps are gone. */
  LeaseOnlyFlowSchemas: '1.34',
  /** `system:monitoring` may read `nodes/metrics`. */
  MonitoringOfKubelets: '1.34',
  PodResizeValidator: '1.36',
  /** `/version` has the emulated and the minimum compatible version. */
  VersionCompatibilityFields: '1.33',
} as const satisfies ChangeTable;
