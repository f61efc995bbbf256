/**
 * LevelDB's files as we read them beside it. Its reads and merges do not look at the checksums of
 * its tables, and classic-level has no switch for that. So all tables are checked before a
 * directory is opened, since a merge would give damage new checksums, and again by the scrubber.
 * `level-guard.ts` checks those in use far more often.
 *
 * What is missing from its logs, the journal shows (S3).
 */
import { bytesId } from '../../base/encoding/bytes';
import type { Disk, DiskFile } from '../../base/ports/disk';
import { damagedState } from '../errors';
import { LevelManifest, MANIFEST_BLOCK_BYTES, type LevelTable } from './level-manifest';
import { checkTable } from './level-table';

/** Where the files are. */
export interface LevelFilesOptions {
  readonly disk: Disk;
  /** The directory on `disk`. */
  readonly directory: string;
  /** For messages: where that really is. */
  readonly location: string;
}

/** The files of one LevelDB directory, which need not be there yet. */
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
   * Reads all tables that are in use and fails with `STORE_CORRUPT` if one is not what LevelDB
   * wrote. May run beside it: tables never change. `pause` is called after each piece; resolves
   * with the number of bytes.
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
      // LevelDB would begin anew, and remove what it does not know.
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

  /** Does nothing for a file that is gone: merged by now, or missed by LevelDB when it opens. */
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
