/**
 * An audit log's file, which is replaced when it is full. Its volume may hang, so it makes one call
 * at a time, and lines wait in a bounded queue while the file is being replaced.
 */
import { close, fstatSync, mkdirSync, open, openSync } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { promisify } from 'node:util';
import { droppedLine, LineWriter } from '../../base/node';
import type { ApiFileOptions } from '../options';
import type { ServiceContext } from '../service';

/** Enough for some hundred requests with large objects. */
const QUEUED_MAX = 16 * 1024 * 1024;
/** How long a stop waits for the disk. */
export const LAST_LINES_MS = 1_000;
/** The longest that a timer can wait: a file is closed when it has its lines, not before. */
const FOREVER_MS = 2 ** 31 - 1;
const FOLDER = { recursive: true, mode: 0o700 } as const;
const FILE_MODE = 0o600;

/** The lines of a file that does not exist yet. */
interface NextFile {
  /** When the file before it was full. */
  readonly sinceMs: number;
  readonly lines: string[];
  dropped: number;
}

/** Writes the lines of an audit log to a descriptor. */
export function auditWriter(fd: number, { isFile = false } = {}): LineWriter {
  const describeDropped = (count: number): string => droppedLine('json', count);
  return new LineWriter({ fd, isFile, queuedMax: QUEUED_MAX, describeDropped });
}

/** The constructor throws if the file cannot be opened. */
export class AuditFile {
  readonly #path: string;
  readonly #bytesMax: number;
  readonly #backupsMax: number;
  readonly #context: Pick<ServiceContext, 'clock' | 'logger'>;
  #fd: number;
  #writer: LineWriter;
  /** The size of the newest file, which may be one of `#next`. */
  #bytes: number;
  readonly #next: NextFile[] = [];
  #queuedLength = 0;
  #replacing = Promise.resolve();

  constructor(
    path: string,
    options: ApiFileOptions,
    context: Pick<ServiceContext, 'clock' | 'logger'>,
  ) {
    this.#path = path;
    this.#bytesMax = options.auditLogMaxsize * 1024 * 1024;
    this.#backupsMax = options.auditLogMaxbackup;
    this.#context = context;
    /* eslint-disable keelson/no-blocking-file-call -- before the process serves */
    mkdirSync(dirname(path), FOLDER);
    this.#fd = openSync(path, 'a', FILE_MODE);
    this.#bytes = fstatSync(this.#fd).size;
    /* eslint-enable keelson/no-blocking-file-call */
    this.#writer = auditWriter(this.#fd);
  }

  /** False if the line was dropped. */
  write(line: string): boolean {
    const last = this.#next.at(-1);
    if (last !== undefined && this.#queuedLength + line.length > QUEUED_MAX) {
      last.dropped += 1;
      return false;
    }
    const bytes = Buffer.byteLength(line) + 1;
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) this.#beginNext();
    this.#bytes += bytes;
    const next = this.#next.at(-1);
    if (next === undefined) return this.#writer.write(line);
    next.lines.push(line);
    this.#queuedLength += line.length;
    return true;
  }

  /** Waits briefly for the lines to reach the operating system. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#context.clock.after(LAST_LINES_MS, resolve);
      const written = this.#replacing.then(() => this.#writer.flush(LAST_LINES_MS));
      void written.then(cancel).then(resolve);
    });
  }

  #beginNext(): void {
    const next: NextFile = { sinceMs: this.#context.clock.wallMs(), lines: [], dropped: 0 };
    this.#bytes = 0;
    this.#next.push(next);
    this.#replacing = this.#replacing.then(async () => {
      await this.#replace(next.sinceMs).catch((error: unknown) => {
        // A request must not fail for it: the log goes on where it can.
        const fields = { path: this.#path, cause: (error as Error).message };
        this.#context.logger.error('audit log rotation failed', fields);
      });
      this.#next.shift();
      for (const line of next.lines) {
        this.#queuedLength -= line.length;
        this.#writer.write(line);
      }
      if (next.dropped > 0) this.#writer.write(droppedLine('json', next.dropped));
    });
  }

  async #replace(timeMs: number): Promise<void> {
    await this.#writer.flush(FOREVER_MS);
    const { stem, extension } = splitPath(this.#path);
    const time = new Date(timeMs).toISOString().slice(0, -1);
    await rename(this.#path, `${stem}-${time.replaceAll(':', '-')}${extension}`);
    await mkdir(dirname(this.#path), FOLDER);
    const full = this.#fd;
    this.#fd = await promisify(open)(this.#path, 'a', FILE_MODE);
    this.#writer = auditWriter(this.#fd, { isFile: true });
    await promisify(close)(full);
    await this.#removeOldest();
  }

  async #removeOldest(): Promise<void> {
    if (this.#backupsMax === 0) return;
    const { stem, extension } = splitPath(this.#path);
    const directory = dirname(this.#path);
    const prefix = `${basename(stem)}-`;
    const backups = (await readdir(directory)).filter((name) => {
      const time = name.slice(prefix.length, name.length - extension.length);
      return name.startsWith(prefix) && name.endsWith(extension) && /^[-\dT.]+$/.test(time);
    });
    // Their names sort by time.
    for (const name of backups.sort().slice(0, -this.#backupsMax)) await rm(join(directory, name));
  }
}

/** `logs/audit.log` as `logs/audit` and `.log`. */
function splitPath(path: string): { readonly stem: string; readonly extension: string } {
  const extension = extname(path);
  return { stem: path.slice(0, path.length - extension.length), extension };
}
