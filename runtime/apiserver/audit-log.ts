/**
 * The file of `--audit-log-path`: lines are appended, and when the file is full it gets the time
 * into its name and a new one begins. Requests do not wait for the disk: lines that it does not
 * take in time are dropped, counted, and missed in the file itself. Standard output is
 * never rotated.
 *
 *   audit.log   audit-2026-01-31T12-00-00.000.log   …
 */
import { parseAuditPolicy, type AuditPolicy } from '../../apiserver/audit';
import type { AuditLog } from '../../apiserver/http';
import type { Warn } from '../../apiserver/machinery/config-field';
import { CommandError } from '../../base/failure';
import type { ApiFileOptions } from '../options';
import type { ServiceContext } from '../service';
import { AuditFile, auditWriter, LAST_LINES_MS } from './audit-file';
import { AUDIT_TO_STDOUT, auditWarning } from './audit-options';
import { loadConfigFile } from './config-file';

export interface FileAuditLog extends AuditLog {
  /** Resolves when all lines have been handed to the operating system. */
  close(): Promise<void>;
}

/** Opens the log that the options ask for; undefined if they ask for none. */
export function openAuditLog(
  options: ApiFileOptions,
  context: Pick<ServiceContext, 'clock' | 'logger'>,
): FileAuditLog | undefined {
  const { auditLogPath: path } = options;
  const policy = loadAuditPolicy(options, (message) => context.logger.warn(message));
  const warning = auditWarning(options);
  if (warning !== undefined) context.logger.warn(warning);
  if (path === undefined || policy === undefined) return undefined;
  if (path === AUDIT_TO_STDOUT) {
    // Not /dev/stdout, which Linux cannot open if it is a socket.
    const writer = auditWriter(1);
    const close = (): Promise<void> => writer.flush(LAST_LINES_MS);
    return { policy, write: (line) => writer.write(line), close };
  }
  try {
    const file = new AuditFile(path, options, context);
    return { policy, write: (line) => file.write(line), close: () => file.close() };
  } catch (error) {
    throw new CommandError(`Cannot write the audit log ${path}: ${(error as Error).message}`);
  }
}

/** Reads the policy that the options name; undefined if they name none. */
export function loadAuditPolicy(options: ApiFileOptions, warn?: Warn): AuditPolicy | undefined {
  const { auditPolicyFile: file } = options;
  if (file === undefined) return undefined;
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  return loadConfigFile('audit policy', file, parseAuditPolicy, warn);
}
