/** What a supervisor needs to know about the audit flags, without loading the API server. */
import type { ApiFileOptions } from '../../setup/settings/options';

/** The value of `--audit-log-path` that selects standard output. */
export const AUDIT_TO_STDOUT = '-';

/** As in kube-apiserver, a log without a policy, or the reverse, is only worth a warning. */
export function auditWarning({
  auditLogPath,
  auditPolicyFile,
}: ApiFileOptions): string | undefined {
  if ((auditLogPath === undefined) === (auditPolicyFile === undefined)) return undefined;
  const missing = auditLogPath === undefined ? '--audit-log-path' : '--audit-policy-file';
  return `no audit events are recorded, because ${missing} is not set`;
}
