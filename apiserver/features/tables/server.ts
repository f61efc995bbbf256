/** The gates of endpoints, default roles and admission plugins. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const SERVER_GATES = {} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const SERVER_CHANGES = {} as const satisfies ChangeTable;
