/** The audit log (layer 6): the policy that selects requests, and the format of events. */
export { auditEventLine } from './event';
export { parseAuditPolicy, type AuditDecision, type AuditPolicy, type AuditStage } from './policy';
export { sourceIpsOf } from './source-ips';
