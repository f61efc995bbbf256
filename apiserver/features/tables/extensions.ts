/** The gates of CEL, CRDs, admission policies and webhooks. */
import type { ChangeTable, GateTable } from '../gate-history';

/** Kubernetes' own gates. */
export const EXTENSION_GATES = {} as const satisfies GateTable;

/** Changes without a gate in Kubernetes. */
export const EXTENSION_CHANGES = {} as const satisfies ChangeTable;
