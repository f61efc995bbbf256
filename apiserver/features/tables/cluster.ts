/** The gates of the built-in kinds that are not workloads, and the handling of requests. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const CLUSTER_GATES = {
  CoordinatedLeaderElection: { '1.32': 'fixedOff' },
  CrossNamespaceVolumeDataSource: { '1.32': 'fixedOff' },
  RelaxedServiceNameValidation: { '1.34': 'off', '1.36': 'on' },
  VolumeLimitScaling: { '1.35': 'fixedOff' },
} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const CLUSTER_CHANGES = {} as const satisfies ChangeTable;
