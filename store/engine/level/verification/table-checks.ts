/**
 * Verifies the tables of an open database, since LevelDB skips their checksums itself. No result
 * depends on that, because each read of the state names the record that it must find. The checks
 * keep reads out of a bad block, which can end the process, and keep a rewrite from copying it.
 */
import { isCorruption } from '../../../errors';
import type { EngineRange } from '../../engine';
import type { LevelTable } from '../formats/manifest';
import { fileName, type LevelFiles } from '../level-files';
import { DamagedKeys } from './damaged-keys';
import { mergeInputs } from './merge-inputs';

type Pause = (bytes: number) => Promise<void>;

/** The checks of one open database. They may overlap, and throw `STORE_CORRUPT`. */
export class TableChecks {
  /** What the checks have found. */
  readonly damaged = new DamagedKeys();
  readonly #files: LevelFiles;
  readonly #isCached: () => boolean;

  /** `isCached` tells whether LevelDB surely has all its tables open. */
  constructor(files: LevelFiles, isCached: () => boolean) {
    this.#files = files;
    this.#isCached = isCached;
  }

  /** Verifies all live tables, also beyond a damaged one, and returns their size. */
  async checkAll(pause: Pause): Promise<number> {
    let bytes = 0;
    for (const table of (await this.#files.tables()).values()) {
      await this.#check(table, pause);
      bytes += table.size;
    }
    this.damaged.rejectAny();
    return bytes;
  }

  /** Verifies the tables of a range before a merge, after which no damage could be located. */
  async checkBeforeMerge(range: EngineRange): Promise<void> {
    for (const table of mergeInputs([...(await this.#files.tables()).values()], range)) {
      await this.#check(table, () => Promise.resolve());
    }
    this.damaged.rejectAny();
  }

  async #check(table: LevelTable, pause: Pause): Promise<void> {
    if (this.damaged.has(table)) return;
    try {
      await this.#files.checkTable(table, pause);
    } catch (error) {
      if (!isCorruption(error)) throw error;
      const name = fileName(table.number, 'ldb');
      const bytes = await this.#files.readFile(name).catch(() => undefined);
      this.damaged.add(table, error, bytes, this.#isCached());
    }
  }
}
