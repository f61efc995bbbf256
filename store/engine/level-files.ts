/**
 * Reads LevelDB's files directly. Its reads and merges skip the table checksums, and classic-level
 * has no option to enable them. All tables are therefore verified before a directory is opened,
 * since a merge would give corrupt data new checksums, and again by the scrubber. `level-guard.ts`
 * verifies those in use far more often.
 *
 * The journal detects batches missing from LevelDB's logs (S3).
 */
import { bytesId } from '../../base/encoding/bytes';
import type { Disk, DiskFile } from '../../base/ports/disk';
import { damagedState } from '../errors';
import { LevelManifest, MANIFEST_BLOCK_BYTES, type LevelTable } from './level-manifest';
import { checksumOfFile, checkTable, PIECE_BYTES, type ReadAt } from './level-table';

/** The location of a LevelDB directory. */
export interface LevelFilesOptions {
  readonly disk: Disk;
  /** The directory on `disk`. */
  readonly directory: string;
  /** The real path, for messages. */
  readonly location: string;
}

/** What earlier work on a table has left. */
export interface KnownTable {
  /** Read instead of the file by that name, and closed. */
  readonly opened?: DiskFile | undefined;
  /** The result of its last check. */
  readonly fileChecksum?: number | undefined;
}

/** The files of one LevelDB directory, which need not exist yet. */
export class LevelFiles {
  readonly #options: LevelFilesOptions;
  /** Reading into new memory costs more than the checksums. Absent while a check uses it. */
  #spare: Uint8Array | undefined;

  constructor(options: LevelFilesOptions) {
    this.#options = options;
  }

  /** The names of LevelDB's logs. */
  async logs(): Promise<readonly string[]> {
    return (await this.#names()).filter((name) => name.endsWith('.log'));
  }

  /**
   * Verifies all live tables, and fails with `STORE_CORRUPT` on a mismatch. Tables are immutable,
   * so LevelDB may be running. Calls `pause` after each piece, and resolves with the bytes read.
   */
  async check(pause: (bytes: number) => Promise<void>): Promise<number> {
    let bytes = 0;
    for (const table of (await this.tables()).values()) {
      await this.checkTable(table, pause);
      bytes += table.size;
    }
    return bytes;
  }

  /** Opens a table, which keeps it readable after LevelDB deletes it. */
  openTable(table: LevelTable): Promise<DiskFile> {
    return this.#open(nameOf(table));
  }

  /** Checks one table. Resolves with the checksum of its file, or undefined if that is gone. */
  async checkTable(
    table: LevelTable,
    pause: (bytes: number) => Promise<void>,
    { opened, fileChecksum }: KnownTable = {},
  ): Promise<number | undefined> {
    const buffer = this.#spare ?? new Uint8Array(PIECE_BYTES);
    this.#spare = undefined;
    const check = async (file: DiskFile): Promise<number> => {
      const readAt: ReadAt = (offset, length) => file.readAt(offset, length, buffer);
      const isUnchanged =
        fileChecksum !== undefined &&
        fileChecksum === (await checksumOfFile(readAt, table.size, pause));
      return isUnchanged ? fileChecksum : checkTable(readAt, table.size, pause);
    };
    const checksum = await this.#read(nameOf(table), check, opened);
    this.#spare = buffer;
    return checksum;
  }

  /** The live tables. While LevelDB stays open, reuse `manifest` to read only what is new. */
  async tables(manifest = new LevelManifest()): Promise<ReadonlyMap<number, LevelTable>> {
    const { disk, directory, location } = this.#options;
    const current = await disk.readFile(`${directory}/CURRENT`);
    if (current === undefined) {
      // LevelDB would create a new database and delete the existing tables.
      const isLost = (await this.#names()).some((name) => name.endsWith('.ldb'));
      if (isLost) throw damagedState(location, 'file CURRENT is missing');
      return manifest.tables;
    }
    const name = /^(MANIFEST-\d+)\n$/.exec(bytesId(current))?.[1];
    if (name === undefined) throw damagedState(location, 'file CURRENT is invalid');
    await this.#read(name, async (file) => {
      for (;;) {
        const block = await file.readAt(manifest.offset, MANIFEST_BLOCK_BYTES);
        manifest.add(block);
        if (block.length < MANIFEST_BLOCK_BYTES) return;
      }
    });
    return manifest.tables;
  }

  /** Ignores a missing file: it was merged away, or LevelDB will report it when it opens. */
  async #read<T>(
    name: string,
    read: (file: DiskFile) => Promise<T>,
    opened?: DiskFile,
  ): Promise<T | undefined> {
    const { location } = this.#options;
    let file = opened;
    try {
      file ??= await this.#open(name);
      return await read(file);
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? error.code : undefined;
      if (code === 'ENOENT') return undefined;
      if (!(error instanceof RangeError) && code !== 'EIO') throw error;
      const reason = error instanceof RangeError ? error.message : 'disk read error';
      throw damagedState(location, `file ${name}: ${reason}`, error);
    } finally {
      await file?.close();
    }
  }

  #open(name: string): Promise<DiskFile> {
    return this.#options.disk.open(`${this.#options.directory}/${name}`, { create: false });
  }

  #names(): Promise<readonly string[]> {
    return this.#options.disk.list(this.#options.directory);
  }
}

function nameOf({ number }: LevelTable): string {
  return `${String(number).padStart(6, '0')}.ldb`;
}
