/**
 * The file of `--audit-log-path`: lines are appended, and when the file is full it gets the time
 * into its name and a new one begins. Requests do not wait for the disk, but are rejected while it
 * is far behind, as a full or hung one soon is. Lines that exceed the queue even so are dropped,
 * counted, and missed in the file itself. Standard output, a pipe or a device is never rotated.
 *
 *   audit.log   audit-2026-01-31T12-00-00.000.log   …
 */
import { parseAuditPolicy, type AuditPolicy } from '../../apiserver/audit';
import type { AuditLog } from '../../apiserver/http';
import type { Warn } from '../../apiserver/machinery/config-field';
import { escapeControls } from '../../base/encoding/escape-controls';
import { CommandError } from '../../base/failure';
import { droppedLine, LineWriter } from '../../base/node';
import type { ApiFileOptions } from '../../setup/settings/options';
import { DEFAULT_AUDIT_LOG_MAXSIZE } from '../../setup/settings/settings';
import type { ServiceContext } from '../service';
import { AuditFile, openAuditPath } from '../../base/node/log/audit-file';
import { AUDIT_TO_STDOUT, auditWarning } from './audit-options';
import { readBuiltinResources } from './builtin-resources';
import { loadConfigFile } from '../../setup/settings/config-file';

/** Enough for some hundred requests with large objects. */
const BEHIND_LENGTH = 16 * 1024 * 1024;
const QUEUE = {
  // The requests that have begun still add their events.
  queuedMax: 4 * BEHIND_LENGTH,
  describeDropped: (count: number): string => droppedLine('json', count),
};
/** How long a stop waits for the disk. */
const LAST_LINES_MS = 1_000;

interface Output {
  readonly writer: Pick<LineWriter, 'write' | 'flush' | 'queuedLength'>;
  /** Absent for a stream. */
  readonly file?: AuditFile;
}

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
  try {
    const abandoned = new AbortController();
    const { writer, file } = openOutput(path, options, context, abandoned.signal);
    const isBehind = (): boolean => writer.queuedLength >= BEHIND_LENGTH;
    return {
      policy,
      write: (line) => writer.write(line),
      isBehind,
      problem: () => {
        const cause = file?.failure ?? (isBehind() ? 'it is written too slowly' : undefined);
        const effect = isBehind() ? 'audited requests are rejected' : 'events wait in memory';
        return cause && `cannot write the audit log (${cause}): ${effect}`;
      },
      close: async () => {
        await writer.flush(LAST_LINES_MS);
        abandoned.abort();
        const cause = file?.failure;
        if (cause !== undefined) context.logger.error('audit events are lost', { path, cause });
      },
    };
  } catch (error) {
    throw new CommandError(`Cannot write the audit log ${path}: ${(error as Error).message}`);
  }
}

function openOutput(
  path: string,
  options: ApiFileOptions,
  context: Pick<ServiceContext, 'clock' | 'logger'>,
  abandoned: AbortSignal,
): Output {
  // Not /dev/stdout, which Linux cannot open if it is a socket.
  if (path === AUDIT_TO_STDOUT) return { writer: streamWriter(1) };
  const { fd, stats } = openAuditPath(path);
  if (!stats.isFile()) return { writer: streamWriter(fd) };
  const rotation = {
    bytesMax: (options.auditLogMaxsize ?? DEFAULT_AUDIT_LOG_MAXSIZE) * 1024 * 1024,
    backupsMax: options.auditLogMaxbackup ?? 0,
  };
  const file = new AuditFile(path, { fd, stats }, rotation, context);
  // `append` never rejects.
  const sink = (lines: string, done: () => void): void =>
    void file.append(lines, abandoned).then(done);
  return { writer: new LineWriter({ ...QUEUE, sink }), file };
}

/** A stream may end at a terminal. The escapes do not change the value of a JSON line. */
function streamWriter(fd: number): Output['writer'] {
  const writer = new LineWriter({ ...QUEUE, fd });
  return {
    write: (line) => writer.write(escapeControls(line)),
    flush: (timeoutMs) => writer.flush(timeoutMs),
    get queuedLength() {
      return writer.queuedLength;
    },
  };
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
