/** What a start says about encryption at rest and the audit log. */
import { resolve } from 'node:path';
import { AUDIT_TO_STDOUT } from '../runtime/apiserver/audit-options';
import type { ApiFileOptions } from '../setup/settings/options';

/** Lines for the user; none without an API server. */
export function apiFileSummary(
  options: ApiFileOptions & { readonly apiservers: number },
): readonly string[] {
  if (options.apiservers === 0) return [];
  const { encryptionProviderConfig: keys, auditLogPath: log, auditPolicyFile: policy } = options;
  const { auditLogMaxsize: size, auditLogMaxbackup: count = 0 } = options;
  const rotation =
    (size === undefined ? '' : `, rotated at ${size} MB`) +
    (count === 0 ? '' : `, keeping ${count}`);
  return [
    keys === undefined
      ? 'Encryption at rest is off.'
      : `Encryption at rest: configured by ${resolve(keys)}. --no-encryption forgets it.`,
    log === undefined || policy === undefined
      ? 'The audit log is off.'
      : `Audit log: to ${log === AUDIT_TO_STDOUT ? 'stdout' : resolve(log)}${rotation}, with the ` +
        `policy ${resolve(policy)}. --no-audit-log turns it off.`,
  ];
}
