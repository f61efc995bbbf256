/**
 * Verifies the tables that LevelDB has used, since it skips their checksums itself. The work is
 * proportional to use, so it can run every few seconds. A table is used in two ways:
 *
 * - by a read in its key range;
 * - by a merge, which copies corrupt data into a table with valid checksums and deletes the
 *   original. Tables are kept open, so that the original can still be verified afterwards.
 */
import { descriptorShares, isOutOfDescriptors } from '../../../../base/descriptor-shares';
import { EMPTY_BYTES } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import type { DiskFile } from '../../../../base/ports/disk';
import type { StoreTuning } from '../../../tuning';
import type { EngineRange } from '../../engine';
import { isCorruption } from '../../../errors';
import { codeOf, fileName, type LevelFiles } from '../level-files';
import { LevelManifest, type LevelTable } from '../formats/manifest';
import type { CacheCoverage } from '../read-write/table-cache';
import type { TunedOptions } from '../settings';
import { ReplacedTables } from '../space/replaced-tables';
import { DamagedKeys } from './damaged-keys';
import { mergeInputs } from './merge-inputs';
import { ReadKeys } from './read-keys';

type OpenTables = Map<number, { readonly table: LevelTable; readonly file: DiskFile }>;

/** Tracks the use of one open database. */
export class UsedTables {
  readonly #files: LevelFiles;
  readonly #limits: StoreTuning['usedTables'];
  readonly #coverage: CacheCoverage;
  readonly #manifest = new LevelManifest();
  readonly #open: OpenTables = new Map();
  readonly #replaced: ReplacedTables;
  /** The checksums of the live tables that have passed a check, by table number. */
  readonly #fileChecksums = new Map<number, number | undefined>();
  readonly #damaged = new DamagedKeys();
  #openMax: number;
  #reads: ReadKeys;
  #isClosed = false;
  #checkingMerged: Promise<number> | undefined;

  constructor(files: LevelFiles, coverage: CacheCoverage, options: TunedOptions) {
    const { tuning, openFilesLimit = Infinity } = options;
    this.#openMax = descriptorShares(openFilesLimit).working;
    this.#files = files;
    this.#coverage = coverage;
    this.#replaced = new ReplacedTables(files);
    this.#limits = tuning.usedTables;
    this.#reads = new ReadKeys(this.#limits.spansMax);
  }

  /**
   * Records a read of the keys from `first` to `last`, whether or not it found any. Throws
   * `STORE_CORRUPT` if a check has found damage there.
   */
  recordRead(first: Uint8Array, last: Uint8Array | undefined): void {
    this.#damaged.reject(first, last);
    this.#reads.add(first, last);
  }

  /**
   * Verifies the tables used since the last call began, and returns their size. Throws
   * `STORE_CORRUPT`. One call at a time.
   */
  async check(pause: (bytes: number) => Promise<void>): Promise<number> {
    const reads = this.#reads;
    this.#reads = new ReadKeys(this.#limits.spansMax);
    const bytes = await this.#check(reads, pause).catch(async (error: unknown) => {
      // The next call must cover these reads.
      this.#reads.addAll(reads);
      if (isOutOfDescriptors(error)) await this.#limitOpenTables(this.#open.size >> 1);
      throw error;
    });
    // Known damage comes last, so that it hides no other.
    this.#damaged.reject(EMPTY_BYTES, undefined);
    return bytes;
  }

  async #check(reads: ReadKeys, pause: (bytes: number) => Promise<void>): Promise<number> {
    let bytes = await this.#checkMerged(pause);
    let mergedAtBytes = bytes;
    for (const table of [...this.#manifest.tables.values()]) {
      if (this.#damaged.has(table)) continue;
      if (reads.overlaps(table)) bytes += await this.#checkTable(table, pause);
      if (bytes - mergedAtBytes < this.#limits.mergedIntervalBytes) continue;
      bytes += await this.#checkMerged(pause);
      mergedAtBytes = bytes;
    }
    return bytes;
  }

  /** Verifies all live tables, and returns their size. It may overlap a {@link check}. */
  checkAll(pause: (bytes: number) => Promise<void>): Promise<number> {
    return this.#files.check(pause, (table, error) => this.#noteDamage(table, error));
  }

  /**
   * Verifies the tables of a range before a merge of it. Afterwards their damage could no longer be
   * located. It may overlap a {@link check}.
   */
  async checkBeforeMerge(range: EngineRange): Promise<void> {
    try {
      // This also opens the other tables, which a merge that LevelDB starts may take in.
      await this.releaseMerged();
      for (const table of mergeInputs([...(await this.#files.tables()).values()], range)) {
        await this.#checkTable(table, () => Promise.resolve());
      }
    } catch (error) {
      // A closed database may be half removed.
      if (!this.#isClosed) throw error;
    }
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
    try {
      const found = await this.#files.checkTable(table, pause, { opened, fileChecksum });
      this.#fileChecksums.set(table.number, found);
    } catch (error) {
      await this.#noteDamage(table, error);
      throw error;
    }
    return table.size;
  }

  async #noteDamage(table: LevelTable, error: unknown): Promise<void> {
    if (!isCorruption(error) || this.#damaged.has(table)) return;
    const bytes = await this.#files.readFile(fileName(table.number, 'ldb')).catch(() => undefined);
    const mayBeUncached = this.#isClosed || this.#coverage.update();
    this.#damaged.add(table, error, bytes, !mayBeUncached);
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
