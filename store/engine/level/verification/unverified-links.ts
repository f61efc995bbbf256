/**
 * Second names for the tables that are not verified yet (S72), in a folder of the database:
 *
 *   unverified/<number>.ldb   a hard link, removed when the table has passed
 *   unverified/starts         how many starts in a row have ended before all had passed
 *
 * A merge gives corrupt data valid checksums and deletes its inputs. Their links survive that, and
 * a crash too. LevelDB ignores the folder.
 */
import { join } from 'node:path';
import { bytesId, utf8 } from '../../../../base/encoding/bytes';
import { linkAll, replaceFileSync } from '../../../../base/files/durable';
import { SyncReader } from '../../../../base/files/sync-reader';
import { mark } from '../../../../base/mark';
import { codeOf, fileName, type LevelFiles } from '../level-files';
import { LevelManifest, type LevelTable } from '../formats/manifest';
import { RECORDS_READ_BYTES } from '../formats/records';
import { checkTableSync, PIECE_BYTES } from './check-table';

/** The folder of the links. */
export const FOLDER = 'unverified';
const STARTS_FILE = 'starts';
/** The next start verifies everything first, since damage may be what has ended these. */
const UNFINISHED_STARTS_MAX = 3;

const noPause = (): Promise<void> => Promise.resolve();

/** The links of one database. Their synchronous reads use its real path, as LevelDB does. */
export class UnverifiedLinks {
  readonly #files: LevelFiles;
  readonly #links: LevelFiles;
  readonly #path: string;
  readonly #manifest = new LevelManifest();
  readonly #buffer = new Uint8Array(PIECE_BYTES);
  #manifestFile: SyncReader | undefined;
  #starts = 0;

  constructor(files: LevelFiles, path: string) {
    this.#files = files;
    this.#links = files.folder(FOLDER);
    this.#path = path;
  }

  /**
   * Verifies the tables that an earlier run has merged without verifying them. Resolves with
   * whether this start may leave the `live` ones for later.
   */
  async checkLeftovers(live: ReadonlyMap<number, LevelTable>): Promise<boolean> {
    for (const name of await this.#links.names()) {
      const number = Number(/^(\d+)\.ldb$/.exec(name)?.[1]);
      if (Number.isNaN(number) || live.has(number)) continue;
      mark('merged table of an earlier run verified');
      await this.#links.checkTable({ number, size: await this.#links.sizeOf(name) }, noPause);
    }
    const starts = await this.#links.readFile(STARTS_FILE);
    this.#starts = starts === undefined ? 0 : Number(bytesId(starts));
    return this.#starts < UNFINISHED_STARTS_MAX;
  }

  /** Links the tables durably. False if that fails, as on a disk without hard links or space. */
  async link(tables: readonly LevelTable[]): Promise<boolean> {
    // In a copy of the directory, the old links are files of their own.
    await this.remove();
    try {
      await this.#links.makeDirectory();
      const names = tables.map(({ number }) => fileName(number, 'ldb'));
      await linkAll(this.#path, join(this.#path, FOLDER), names);
      await this.#writeStarts(this.#starts + 1);
      return true;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      return false;
    }
  }

  /** Call it once LevelDB is open, and so has begun a manifest. */
  async followManifest(): Promise<void> {
    this.#manifestFile = new SyncReader(join(this.#path, String(await this.#files.current())));
  }

  /** The live tables, if they have changed. LevelDB records a change before a read can see it. */
  changedTables(): ReadonlyMap<number, LevelTable> | undefined {
    const { reader } = this.#manifest;
    let hasChanged = false;
    while (this.#manifestFile !== undefined) {
      const bytes = this.#manifestFile.readAt(reader.offset, RECORDS_READ_BYTES, this.#buffer);
      // The reader keeps the parts of an incomplete record.
      for (const record of reader.read(bytes.slice())) {
        this.#manifest.apply(record.bytes);
        hasChanged = true;
      }
      if (reader.isInvalid) throw this.#files.damaged(`invalid manifest at byte ${reader.offset}`);
      if (bytes.length < RECORDS_READ_BYTES) break;
    }
    return hasChanged ? this.#manifest.tables : undefined;
  }

  /** Verifies a table. Throws `STORE_CORRUPT`. */
  async check(table: LevelTable): Promise<void> {
    if (await this.#links.checkTable(table, noPause)) return;
    throw this.#links.damaged(`file ${fileName(table.number, 'ldb')} is missing`);
  }

  /** Like {@link check}, on this thread. */
  checkSync({ number, size }: LevelTable): void {
    const name = fileName(number, 'ldb');
    let file: SyncReader | undefined;
    try {
      const opened = (file = new SyncReader(join(this.#path, FOLDER, name)));
      checkTableSync((offset, length) => opened.readAt(offset, length, this.#buffer), size);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') throw this.#links.damaged(`file ${name} is missing`);
      throw this.#links.readFailure(name, error);
    } finally {
      file?.close();
    }
  }

  /** Removes the link of a table that has passed. One that a crash brings back passes again. */
  release({ number }: LevelTable): Promise<void> {
    return this.#links.discard(fileName(number, 'ldb'));
  }

  /** Makes the next start find the damage before it serves. The process may end right after. */
  markDamaged(): void {
    const path = join(this.#path, FOLDER, STARTS_FILE);
    try {
      replaceFileSync(path, `${path}.new`, `${UNFINISHED_STARTS_MAX}\n`);
    } catch (error) {
      // The count of unfinished starts still leads to a full check.
      if (codeOf(error) === undefined) throw error;
    }
  }

  /** Removes the folder, when no table that only it has is left to verify. */
  async remove(): Promise<void> {
    if ((await this.#files.names()).includes(FOLDER)) await this.#files.remove([FOLDER]);
  }

  close(): void {
    this.#manifestFile?.close();
    this.#manifestFile = undefined;
  }

  #writeStarts(starts: number): Promise<void> {
    return this.#links.replaceFile(STARTS_FILE, utf8(`${starts}\n`));
  }
}
