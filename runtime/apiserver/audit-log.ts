/**
 * The file of `--audit-log-path`: lines are appended, and when the file is full it gets the time
 * into its name and a new one begins. Requests do not wait for the disk: lines that it does not
 * take in time are dropped, counted, and missed in the file itself. Standard output is
 * never rotated.
 *
 *   audit.log   audit-2026-01-31T12-00-00.000.log   …
 */
import {
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';
import { parseAuditPolicy, type AuditPolicy } from '../../apiserver/audit';
import type { AuditLog } from '../../apiserver/http';
import { CommandError } from '../../base/failure';
import { droppedLine, LineWriter } from '../../base/node';
import type { ApiFileOptions } from '../options';
import type { ServiceContext } from '../service';
import { AUDIT_TO_STDOUT, auditWarning } from './audit-options';
import { loadConfigFile } from './config-file';

export interface FileAuditLog extends AuditLog {
  /** Resolves when all lines have been handed to the operating system. */
  close(): Promise<void>;
}

/** Enough for some hundred requests with large objects. */
const QUEUED_MAX = 16 * 1024 * 1024;
const LAST_LINES_MS = 1_000;
/** The longest that a timer can wait: a file is closed when it has its lines, not before. */
const FOREVER_MS = 2 ** 31 - 1;

/** Opens the log that the options ask for; undefined if they ask for none. */
export function openAuditLog(
  options: ApiFileOptions,
  context: Pick<ServiceContext, 'clock' | 'logger'>,
): FileAuditLog | undefined {
  const { auditLogPath: path } = options;
  const policy = loadAuditPolicy(options);
  const warning = auditWarning(options);
  if (warning !== undefined) context.logger.warn(warning);
  if (path === undefined || policy === undefined) return undefined;
  if (path === AUDIT_TO_STDOUT) {
    // Not /dev/stdout, which Linux cannot open if it is a socket.
    const writer = writerOf(1);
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
export function loadAuditPolicy(options: ApiFileOptions): AuditPolicy | undefined {
  const { auditPolicyFile: file } = options;
  return file === undefined ? undefined : loadConfigFile('audit policy', file, parseAuditPolicy);
}

/** A file that is replaced when it is full. */
class AuditFile {
  readonly #path: string;
  readonly #bytesMax: number;
  readonly #backupsMax: number;
  readonly #context: Pick<ServiceContext, 'clock' | 'logger'>;
  #fd: number;
  #writer: LineWriter;
  #bytes: number;
  /** Ends when the files before this one have all their lines. */
  #earlier: Promise<unknown> = Promise.resolve();

  constructor(
    path: string,
    options: ApiFileOptions,
    context: Pick<ServiceContext, 'clock' | 'logger'>,
  ) {
    this.#path = path;
    this.#bytesMax = options.auditLogMaxsize * 1024 * 1024;
    this.#backupsMax = options.auditLogMaxbackup;
    this.#context = context;
    [this.#fd, this.#writer] = openFile(path);
    this.#bytes = fstatSync(this.#fd).size;
  }

  write(line: string): boolean {
    const bytes = Buffer.byteLength(line) + 1;
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) this.#replace();
    this.#bytes += bytes;
    return this.#writer.write(line);
  }

  async close(): Promise<void> {
    await Promise.all([this.#earlier, this.#writer.flush(LAST_LINES_MS)]);
  }

  /** What waits to be written still goes to the old file, under its new name. */
  #replace(): void {
    this.#bytes = 0;
    const fd = this.#fd;
    const writer = this.#writer;
    try {
      const { stem, extension } = splitPath(this.#path);
      const time = new Date(this.#context.clock.wallMs()).toISOString().slice(0, -1);
      renameSync(this.#path, `${stem}-${time.replaceAll(':', '-')}${extension}`);
      [this.#fd, this.#writer] = openFile(this.#path);
      const closed = writer.flush(FOREVER_MS).then(() => closeSync(fd));
      this.#earlier = Promise.all([this.#earlier, closed]);
      this.#removeOldest();
    } catch (error) {
      // A request must not fail for it: the log goes on where it can.
      const { message } = error as Error;
      this.#context.logger.error('audit log rotation failed', {
        path: this.#path,
        cause: message,
      });
    }
  }

  #removeOldest(): void {
    if (this.#backupsMax === 0) return;
    const { stem, extension } = splitPath(this.#path);
    const directory = dirname(this.#path);
    const prefix = `${basename(stem)}-`;
    const backups = readdirSync(directory).filter((name) => {
      const time = name.slice(prefix.length, name.length - extension.length);
      return name.startsWith(prefix) && name.endsWith(extension) && /^[-\dT.]+$/.test(time);
    });
    // Their names sort by time.
    for (const name of backups.sort().slice(0, -this.#backupsMax)) rmSync(join(directory, name));
  }
}

function openFile(path: string): [fd: number, writer: LineWriter] {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const fd = openSync(path, 'a', 0o600);
  return [fd, writerOf(fd)];
}

function writerOf(fd: number): LineWriter {
  const describeDropped = (count: number): string => droppedLine('json', count);
  return new LineWriter({ fd, queuedMax: QUEUED_MAX, describeDropped });
}

/** `logs/audit.log` as `logs/audit` and `.log`. */
function splitPath(path: string): { readonly stem: string; readonly extension: string } {
  const extension = extname(path);
  return { stem: path.slice(0, path.length - extension.length), extension };
}
