/** The audit log (layer 6): which requests are written down, and the form of the lines. */
export { auditEventLine, type AuditFacts } from './event';
export { parseAuditPolicy, type AuditDecision, type AuditPolicy, type AuditStage } from './policy';
