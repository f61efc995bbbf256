/**
 * LevelDB's files as we read them beside it. Its reads and merges do not look at the checksums of
 * its tables, and classic-level has no switch for that. So all tables are checked before a
 * directory is opened, since a merge would give damage new checksums, and again by the scrubber.
 *
 * What is missing from its logs, the journal shows (S3).
 */
import { bytesId } from '../../base/encoding/bytes';
import type { Disk, DiskFile } from '../../base/ports/disk';
import { damagedState } from '../errors';
import { LevelManifest, MANIFEST_BLOCK_BYTES } from './level-manifest';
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
    for (const [number, size] of await this.#tables()) {
      const name = `${String(number).padStart(6, '0')}.ldb`;
      await this.#read(name, (file) => {
        bytes += size;
        return checkTable((offset, length) => file.readAt(offset, length), size, pause);
      });
    }
    return bytes;
  }

  async #tables(): Promise<ReadonlyMap<number, number>> {
    const { disk, directory, location } = this.#options;
    const manifest = new LevelManifest();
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
      for (let at = 0; ; at += MANIFEST_BLOCK_BYTES) {
        const block = await file.readAt(at, MANIFEST_BLOCK_BYTES);
        manifest.add(block);
        if (block.length < MANIFEST_BLOCK_BYTES) return;
      }
    });
    return manifest.tables;
  }

  /** Does nothing for a file that is gone: merged by now, or missed by LevelDB when it opens. */
  async #read(name: string, read: (file: DiskFile) => Promise<void>): Promise<void> {
    const { disk, directory, location } = this.#options;
    let file: DiskFile | undefined;
    try {
      file = await disk.open(`${directory}/${name}`, { create: false });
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

  #names(): Promise<readonly string[]> {
    return this.#options.disk.list(this.#options.directory);
  }
}
