/**
 * Reads LevelDB's files directly. Its reads and merges skip the table checksums, and classic-level
 * has no option to enable them. All tables are therefore verified at a start, before their data is
 * trusted (S72), and again by the scrubber.
 *
 * It also syncs what LevelDB does not, and changes files for `recovery/recover-files.ts` (S3).
 */
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import type { Disk, DiskFile } from '../../../base/ports/disk';
import { corrupt, type StoreError } from '../../errors';
import { LevelManifest, type LevelTable } from './formats/manifest';
import { LevelRecordReader, RECORDS_READ_BYTES, type LevelRecord } from './formats/records';
import { checkTable, PIECE_BYTES, type ReadAt } from './verification/check-table';

/** The location of a LevelDB directory. */
export interface LevelFilesOptions {
  readonly disk: Disk;
  /** The directory on `disk`. */
  readonly directory: string;
  /** The real path, for messages. */
  readonly location: string;
}

/** The files of one LevelDB directory, which need not exist yet. */
export class LevelFiles {
  readonly #options: LevelFilesOptions;
  /** Reading into new memory costs more than the checksums. Absent while a check uses it. */
  #spare: Uint8Array | undefined;

  constructor(options: LevelFilesOptions) {
    this.#options = options;
  }

  /** Whether LevelDB's syncs are durable only after one of these, as on macOS. */
  get isFsyncWeak(): boolean {
    return this.#options.disk.isFsyncWeak === true;
  }

  /** The files in a folder of this directory. Their damage is reported as this directory's. */
  folder(name: string): LevelFiles {
    return new LevelFiles({ ...this.#options, directory: this.pathOf(name) });
  }

  /** The names of LevelDB's logs. */
  async logs(): Promise<readonly string[]> {
    return (await this.names()).filter((name) => name.endsWith('.log'));
  }

  /**
   * Keeps files open during `work`, as far as descriptors allow. LevelDB deletes files under the
   * lock that reads take. The blocks of an open file are freed only when it is closed.
   */
  async keepOpen<T>(names: readonly string[], work: () => Promise<T>): Promise<T> {
    const open = (name: string): Promise<DiskFile> =>
      this.#options.disk.open(this.pathOf(name), { create: false, neverWaits: true });
    const opened = await Promise.allSettled(names.map(open));
    try {
      return await work();
    } finally {
      for (const each of opened) if (each.status === 'fulfilled') await each.value.close();
    }
  }

  /** Checks one table, calling `pause` after each piece. False if its file is gone. */
  async checkTable(
    table: Pick<LevelTable, 'number' | 'size'>,
    pause: (bytes: number) => Promise<void>,
  ): Promise<boolean> {
    const buffer = this.#spare ?? new Uint8Array(PIECE_BYTES);
    this.#spare = undefined;
    const isChecked = await this.#read(nameOf(table), async (file) => {
      const readAt: ReadAt = (offset, length) => file.readAt(offset, length, buffer);
      await checkTable(readAt, table.size, pause);
      return true;
    });
    this.#spare = buffer;
    return isChecked === true;
  }

  /** The live tables. While LevelDB stays open, reuse `manifest` to read only what is new. */
  async tables(manifest = new LevelManifest()): Promise<ReadonlyMap<number, LevelTable>> {
    const name = await this.current();
    if (name === undefined) return manifest.tables;
    const { reader } = manifest;
    await this.readRecords(name, ({ bytes }) => manifest.apply(bytes), reader);
    if (reader.isInvalid)
      throw this.damaged(`file ${name}: invalid record at byte ${reader.offset}`);
    return manifest.tables;
  }

  /** The paths of the other tables: those that were merged, and those of a running merge. */
  async deadTables(): Promise<string[]> {
    const live = new Set([...(await this.tables()).values()].map(nameOf));
    const dead = (await this.names()).filter((name) => name.endsWith('.ldb') && !live.has(name));
    return dead.map((name) => this.pathOf(name));
  }

  /** The name of the manifest in use; undefined before the database is created. */
  async current(): Promise<string | undefined> {
    const current = await this.readFile('CURRENT');
    if (current === undefined) {
      // LevelDB would create a new database and delete the existing tables.
      if (await this.hasTables()) throw this.damaged('file CURRENT is missing');
      return undefined;
    }
    const name = /^(MANIFEST-\d+)\n$/.exec(bytesId(current))?.[1];
    if (name === undefined) throw this.damaged('file CURRENT is invalid');
    return name;
  }

  setCurrent(manifest: string): Promise<void> {
    return this.replaceFile('CURRENT', utf8(`${manifest}\n`));
  }

  readFile(name: string): Promise<Uint8Array | undefined> {
    return this.#options.disk.readFile(this.pathOf(name));
  }

  replaceFile(name: string, bytes: Uint8Array): Promise<void> {
    return this.#options.disk.replaceFile(this.pathOf(name), bytes);
  }

  /** 0 for a missing file. */
  async sizeOf(name: string): Promise<number> {
    return (await this.#read(name, (file) => file.size())) ?? 0;
  }

  /** Reads a log or manifest as far as it is valid. Resolves with its size, if it exists. */
  readRecords(
    name: string,
    onRecord: (record: LevelRecord) => void,
    reader = new LevelRecordReader(),
  ): Promise<number | undefined> {
    return this.#read(name, async (file) => {
      for (;;) {
        const bytes = await file.readAt(reader.offset, RECORDS_READ_BYTES);
        for (const record of reader.read(bytes)) onRecord(record);
        if (reader.isInvalid || bytes.length < RECORDS_READ_BYTES) return file.size();
      }
    });
  }

  /** Makes a file durable, with at most `length` bytes. Resolves with the bytes removed. */
  async cut(name: string, length: number): Promise<number> {
    const file = await this.#open(name);
    try {
      const excess = Math.max(0, (await file.size()) - length);
      if (excess > 0) await file.truncate(length);
      await file.sync();
      return excess;
    } finally {
      await file.close();
    }
  }

  /** Removes files durably. */
  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) await this.discard(name);
    if (names.length > 0) await this.syncDirectory();
  }

  /** Removes a file, which a power cut may bring back. */
  discard(name: string): Promise<void> {
    return this.#options.disk.remove(this.pathOf(name));
  }

  /** Syncs all logs and their names. LevelDB syncs only the newest log, and not its name. */
  async syncLogs(): Promise<void> {
    for (const name of await this.logs()) {
      await this.cut(name, Infinity).catch((error: unknown) => {
        // Its batches have reached a table meanwhile.
        if (codeOf(error) !== 'ENOENT') throw error;
      });
    }
    await this.syncDirectory();
  }

  syncDirectory(): Promise<void> {
    return this.#options.disk.syncDirectory(this.#options.directory);
  }

  makeDirectory(): Promise<void> {
    return this.#options.disk.makeDirectory(this.#options.directory);
  }

  names(): Promise<readonly string[]> {
    return this.#options.disk.list(this.#options.directory);
  }

  async hasTables(): Promise<boolean> {
    return (await this.names()).some((name) => name.endsWith('.ldb'));
  }

  /** The error that reports this directory as corrupt. */
  damaged(reason: string): StoreError {
    return corrupt(this.#options.location, reason);
  }

  /** What to throw for a failed read or check of a file. */
  readFailure(name: string, error: unknown): unknown {
    if (!(error instanceof RangeError) && codeOf(error) !== 'EIO') return error;
    const reason = error instanceof RangeError ? error.message : 'disk read error';
    return corrupt(this.#options.location, `file ${name}: ${reason}`, error);
  }

  /** Ignores a missing file: it was merged away, or LevelDB will report it when it opens. */
  async #read<T>(name: string, read: (file: DiskFile) => Promise<T>): Promise<T | undefined> {
    let file: DiskFile | undefined;
    try {
      file = await this.#open(name);
      return await read(file);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined;
      throw this.readFailure(name, error);
    } finally {
      await file?.close();
    }
  }

  #open(name: string): Promise<DiskFile> {
    return this.#options.disk.open(this.pathOf(name), { create: false });
  }

  /** A file's path on the disk. */
  pathOf(name: string): string {
    return `${this.#options.directory}/${name}`;
  }
}

/** The name of a table or a log. */
export function fileName(number: number, extension: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${extension}`;
}

function nameOf({ number }: Pick<LevelTable, 'number'>): string {
  return fileName(number, 'ldb');
}

/** The system's code of a failed file operation. */
export function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}

/** The number in the name of a table, a log or a manifest. */
export function numberOf(name: string): number {
  return Number(/\d+/.exec(name)?.[0]);
}
