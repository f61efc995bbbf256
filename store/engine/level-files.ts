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
import { checkTable } from './level-table';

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

  /** Checks one table. With `opened` it reads that file, and closes it. */
  checkTable(
    table: LevelTable,
    pause: (bytes: number) => Promise<void>,
    opened?: DiskFile,
  ): Promise<void> {
    const check = (file: DiskFile): Promise<void> =>
      checkTable((offset, length) => file.readAt(offset, length), table.size, pause);
    return this.#read(nameOf(table), check, opened);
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
  async #read(
    name: string,
    read: (file: DiskFile) => Promise<void>,
    opened?: DiskFile,
  ): Promise<void> {
    const { location } = this.#options;
    let file = opened;
    try {
      file ??= await this.#open(name);
      await read(file);
    } catch (error) {
      const code = error instanceof Error && 'code' in error ? error.code : undefined;
      if (code === 'ENOENT') return;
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
