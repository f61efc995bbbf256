/** The audit log (layer 6): the policy that selects requests, and the format of events. */
export { auditEventLine } from './event';
export { parseAuditPolicy, type AuditPolicy } from './policy';
export type { AuditDecision, AuditStage } from './rule';
export { sourceIpsOf } from './source-ips';
