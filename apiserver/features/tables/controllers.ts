/** The gates of what the controllers, the scheduler and the kubelet write. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const CONTROLLER_GATES = {} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const CONTROLLER_CHANGES = {} as const satisfies ChangeTable;
