/** The gates of what the controllers, the scheduler and the kubelet write. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const CONTROLLER_GATES = {
  DisableNodeKubeProxyVersion: { '1.32': 'off', '1.33': 'on', '1.36': 'locked' },
  GitRepoVolumeDriver: { '1.32': 'fixedOn', '1.33': 'off', '1.36': 'fixedOff' },
  OrderedNamespaceDeletion: { '1.32': 'off', '1.33': 'on', '1.34': 'locked' },
  PersistentVolumeClaimUnusedSinceTime: { '1.36': 'fixedOff', '1.37': 'on' },
  StorageVersionMigrator: { '1.32': 'fixedOff', '1.37': 'fixedOn' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const CONTROLLER_CHANGES = {
  /** Endpoints have the label `endpoints.kubernetes.io/managed-by`. */
  EndpointsManagedByLabel: '1.33',
  /** A StatefulSet that is updated `OnDelete` advances its `currentRevision` too. */
  OnDeleteUpdateCompletes: '1.37',
  /** Conditions replace a Pod's `status.resize`, and containers report `allocatedResources`. */
  PodResizeConditions: '1.33',
  /** The kubelet records Events when a resize is refused or completed. */
  PodResizeEvents: '1.34',
  /** The kubelet records an Event when a resize starts. */
  PodResizeStartedEvent: '1.35',
  /** The template in a ControllerRevision has no `creationTimestamp: null`. */
  RevisionOmitsNullTimestamp: '1.34',
  /** The scheduler's message does not name the taint that a Pod does not tolerate. */
  SchedulerHidesTaints: '1.34',
  /** A StatefulSet's `maxUnavailable` counts only the Pods from its partition on. */
  BudgetAbovePartition: '1.38',
} as const satisfies ChangeTable;
