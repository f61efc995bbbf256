/**
 * The file of `--audit-log-path`: lines are appended, and when the file is full it gets the time
 * into its name and a new one begins. Standard output, a pipe or a device is never rotated.
 *
 *   audit.log   audit-2026-01-31T12-00-00.000.log   …
 */
import { parseAuditPolicy, type AuditPolicy } from '../../apiserver/audit';
import type { AuditLog } from '../../apiserver/http';
import type { Warn } from '../../apiserver/machinery/config-field';
import { CommandError } from '../../base/failure';
import type { DiskSpace } from '../../base/node/disk/free-bytes';
import type { ApiFileOptions } from '../../setup/settings/options';
import { DEFAULT_AUDIT_LOG_MAXSIZE } from '../../setup/settings/settings';
import type { ServiceContext } from '../service';
import { AuditFile, openAuditPath } from '../../base/node/log/audit-file';
import { AuditStream } from '../../base/node/log/audit-stream';
import { AuditWriter } from '../../base/node/log/audit-writer';
import { AUDIT_TO_STDOUT, auditWarning } from './audit-options';
import { readBuiltinResources } from './builtin-resources';
import { loadConfigFile } from '../../setup/settings/config-file';

export interface FileAuditLog extends Required<AuditLog> {
  /** The space of its volume. Absent for a stream. */
  readonly readSpace?: () => Promise<DiskSpace>;
  /** Throws a `CommandError` while writes fail. */
  throwIfFailing(): void;
  /** Resolves when all lines have been handed to the operating system. */
  close(): Promise<void>;
}

/** For an audit log in a folder that Pods can write to. */
export interface PinnedAuditLog {
  /** Returns a path of the log that no link among its folders can divert. */
  readonly pinAuditLog?: ((path: string) => string) | undefined;
}

/** Opens the log that the options ask for; undefined if they ask for none. */
export function openAuditLog(
  options: ApiFileOptions & PinnedAuditLog,
  context: Pick<ServiceContext, 'clock' | 'logger'>,
): FileAuditLog | undefined {
  const { auditLogPath: path } = options;
  const policy = loadAuditPolicy(options, (message) => context.logger.warn(message));
  const warning = auditWarning(options);
  if (warning !== undefined) context.logger.warn(warning);
  if (path === undefined || policy === undefined) return undefined;
  const output = openOutput(path, options, context);
  const writer = new AuditWriter(output, context.clock, context.logger);
  return {
    policy,
    write: (line) => writer.write(line),
    written: () => writer.written(),
    isBehind: () => writer.failure === undefined && writer.isBehind,
    problem: () => {
      const cause = writer.failure ?? (writer.isBehind ? 'it is written too slowly' : undefined);
      return cause && `cannot write the audit log (${cause}): audited requests are rejected`;
    },
    ...(output instanceof AuditFile && { readSpace: () => output.readSpace() }),
    throwIfFailing: () => {
      if (writer.failure === undefined) return;
      throw new CommandError(
        `Cannot write the audit log ${path}: ${writer.failure}. No request is served without its ` +
          'event, so make room there, or pass another --audit-log-path.',
      );
    },
    close: () => writer.close(),
  };
}

function openOutput(
  path: string,
  options: ApiFileOptions & PinnedAuditLog,
  context: Pick<ServiceContext, 'clock' | 'logger'>,
): AuditFile | AuditStream {
  try {
    // Not /dev/stdout, which Linux cannot open if it is a socket.
    if (path === AUDIT_TO_STDOUT) return new AuditStream(1, context.clock);
    const pinned = options.pinAuditLog?.(path);
    const file = openAuditPath(pinned ?? path, pinned === undefined ? 'trusted' : 'untrusted');
    if (file.stats.isFIFO()) return new AuditStream(file.fd, context.clock, path);
    if (!file.stats.isFile()) return new AuditStream(file.fd, context.clock);
    const rotation = {
      bytesMax: (options.auditLogMaxsize ?? DEFAULT_AUDIT_LOG_MAXSIZE) * 1024 * 1024,
      backupsMax: options.auditLogMaxbackup ?? 0,
    };
    return new AuditFile(pinned ?? path, file, rotation, context);
  } catch (error) {
    throw new CommandError(`Cannot write the audit log ${path}: ${(error as Error).message}`);
  }
}

/** Reads the policy that the options name; undefined if they name none. */
export function loadAuditPolicy(options: ApiFileOptions, warn?: Warn): AuditPolicy | undefined {
  const { auditPolicyFile: file } = options;
  if (file === undefined) return undefined;
  const parse = (text: string, warnOfFile: Warn): AuditPolicy =>
    parseAuditPolicy(text, warnOfFile, readBuiltinResources());
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  return loadConfigFile('audit policy', file, parse, warn);
}
