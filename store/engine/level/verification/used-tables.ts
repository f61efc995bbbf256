/**
 * Verifies the tables that LevelDB has used, since it skips their checksums itself. The work is
 * proportional to use, so it can run every few seconds. A table is used in two ways:
 *
 * - by a read in its key range;
 * - by a merge, which copies corrupt data into a table with valid checksums and deletes the
 *   original. Tables are kept open, so that the original can still be verified afterwards.
 */
import { descriptorShares, isOutOfDescriptors } from '../../../../base/descriptor-shares';
import { mark } from '../../../../base/mark';
import type { DiskFile } from '../../../../base/ports/disk';
import type { StoreTuning } from '../../../tuning';
import { codeOf, type LevelFiles } from '../level-files';
import { LevelManifest, type LevelTable } from '../formats/manifest';
import { ReplacedTables } from '../space/replaced-tables';
import { ReadKeys } from './read-keys';

type OpenTables = Map<number, { readonly table: LevelTable; readonly file: DiskFile }>;

/** Tracks the use of one open database. */
export class UsedTables {
  readonly #files: LevelFiles;
  readonly #limits: StoreTuning['usedTables'];
  readonly #manifest = new LevelManifest();
  readonly #open: OpenTables = new Map();
  readonly #replaced: ReplacedTables;
  /** The checksums of the live tables that have passed a check, by table number. */
  readonly #fileChecksums = new Map<number, number | undefined>();
  #openMax: number;
  #reads: ReadKeys;
  #isClosed = false;
  #checkingMerged: Promise<number> | undefined;

  constructor(files: LevelFiles, limits: StoreTuning['usedTables'], openFilesLimit = Infinity) {
    this.#openMax = descriptorShares(openFilesLimit).working;
    this.#files = files;
    this.#replaced = new ReplacedTables(files);
    this.#limits = limits;
    this.#reads = new ReadKeys(limits.spansMax);
  }

  /** Records a read of the keys from `first` to `last`, whether or not it found any. */
  recordRead(first: Uint8Array, last: Uint8Array | undefined): void {
    this.#reads.add(first, last);
  }

  /**
   * Verifies the tables used since the last call began, and returns their size. Throws
   * `STORE_CORRUPT`. One call at a time.
   */
  async check(pause: (bytes: number) => Promise<void>): Promise<number> {
    const reads = this.#reads;
    this.#reads = new ReadKeys(this.#limits.spansMax);
    try {
      return await this.#check(reads, pause);
    } catch (error) {
      // The next call must cover these reads.
      this.#reads.addAll(reads);
      if (isOutOfDescriptors(error)) await this.#limitOpenTables(this.#open.size >> 1);
      throw error;
    }
  }

  async #check(reads: ReadKeys, pause: (bytes: number) => Promise<void>): Promise<number> {
    let bytes = await this.#checkMerged(pause);
    let mergedAtBytes = bytes;
    for (const table of [...this.#manifest.tables.values()]) {
      if (reads.overlaps(table)) bytes += await this.#checkTable(table, pause);
      if (bytes - mergedAtBytes < this.#limits.mergedIntervalBytes) continue;
      bytes += await this.#checkMerged(pause);
      mergedAtBytes = bytes;
    }
    return bytes;
  }

  /** See `KvEngine.checkMergedFiles`. It may overlap a {@link check}. */
  async releaseMerged(): Promise<number> {
    await this.#checkMerged(() => Promise.resolve()).catch((error: unknown) => {
      // The next check reports a file that cannot be opened. A closed database may be gone.
      if (!this.#isClosed && !(error instanceof Error && 'syscall' in error)) throw error;
    });
    return this.#replaced.bytes;
  }

  /** See `KvEngine.replacedFiles`. A merged table that is only open has no path: it goes first. */
  async replacedFiles(): Promise<readonly string[]> {
    const dead = await this.#files.deadTables();
    // A pass that is running may have read the manifest before the last merge.
    await this.#checkingMerged?.catch(() => undefined);
    await this.releaseMerged();
    return [...new Set([...dead, ...this.#replaced.paths])];
  }

  #checkMerged(pause: (bytes: number) => Promise<void>): Promise<number> {
    this.#checkingMerged ??= this.#checkEachMerged(pause).finally(
      () => (this.#checkingMerged = undefined),
    );
    return this.#checkingMerged;
  }

  /** Checks the merged-away tables, unthrottled: they take their space until they are checked. */
  async #checkEachMerged(pause: (bytes: number) => Promise<void>): Promise<number> {
    const live = await this.#files.tables(this.#manifest);
    for (const table of live.values()) await this.#keepOpen(table);
    await this.#replaced.follow(live);
    let bytes = 0;
    for (const [number, { table, file }] of this.#open) {
      if (live.has(number)) continue;
      this.#open.delete(number);
      mark('table verified after its merge');
      bytes += await this.#checkTable(table, () => pause(0), file);
    }
    for (const number of this.#fileChecksums.keys()) {
      if (!live.has(number)) this.#fileChecksums.delete(number);
    }
    return bytes;
  }

  async #checkTable(
    table: LevelTable,
    pause: (bytes: number) => Promise<void>,
    opened?: DiskFile,
  ): Promise<number> {
    const fileChecksum = this.#fileChecksums.get(table.number);
    const found = await this.#files.checkTable(table, pause, { opened, fileChecksum });
    this.#fileChecksums.set(table.number, found);
    return table.size;
  }

  /** Links that remain are removed at the next start. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#limitOpenTables(0);
    await this.#replaced.close();
  }

  async #keepOpen(table: LevelTable): Promise<void> {
    if (this.#open.has(table.number) || this.#open.size >= this.#openMax) return;
    try {
      this.#open.set(table.number, { table, file: await this.#files.openTable(table) });
    } catch (error) {
      // Connections and LevelDB need descriptors more urgently.
      if (isOutOfDescriptors(error)) await this.#limitOpenTables(this.#open.size >> 1);
      else if (codeOf(error) !== 'ENOENT') throw error;
    }
    // This may have been closed meanwhile.
    await this.#limitOpenTables(this.#openMax);
  }

  async #limitOpenTables(count: number): Promise<void> {
    this.#openMax = Math.min(count, this.#openMax);
    for (const [number, { file }] of this.#open) {
      if (this.#open.size <= this.#openMax) return;
      this.#open.delete(number);
      await file.close();
    }
  }
}
