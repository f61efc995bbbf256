/**
 * Frees the tables that a long read has kept on disk one by one. When that read ends, LevelDB
 * deletes them all under the lock that reads take. That is quick for a file with two names:
 *
 *   replaced/<number>.ldb   a hard link, from the table's merge until after LevelDB has deleted it
 *
 * A start removes the folder. LevelDB ignores it.
 */
import { codeOf, fileName, type LevelFiles } from '../level-files';
import type { LevelTable } from '../formats/manifest';

const FOLDER = 'replaced';

/** Removes the links of a database that is not open. */
export function removeReplaced(files: LevelFiles): Promise<void> {
  return files.discard(FOLDER);
}

/** The links of one open database. One call at a time. */
export class ReplacedTables {
  readonly #files: LevelFiles;
  readonly #links: LevelFiles;
  #live: readonly LevelTable[] = [];
  /** The size of each linked table, by its name. */
  readonly #linked = new Map<string, number>();
  #isClosed = false;

  constructor(files: LevelFiles) {
    this.#files = files;
    this.#links = files.folder(FOLDER);
  }

  /** The size of the tables that readers kept at the last {@link follow}. */
  get bytes(): number {
    return [...this.#linked.values()].reduce((sum, size) => sum + size, 0);
  }

  /** The paths that LevelDB's own names have, or had. */
  get paths(): readonly string[] {
    return [...this.#linked.keys()].map((name) => this.#files.pathOf(name));
  }

  /** Links the merged tables that are still there, and frees those that LevelDB has deleted. */
  async follow(live: ReadonlyMap<number, LevelTable>): Promise<void> {
    const merged = this.#live.filter(({ number }) => !live.has(number));
    this.#live = [...live.values()];
    if (merged.length === 0 && this.#linked.size === 0) return;
    const names = new Set(await this.#files.names());
    for (const name of this.#linked.keys()) {
      if (names.has(name)) continue;
      await this.#links.discard(name);
      this.#linked.delete(name);
    }
    for (const { number, size } of merged) {
      const name = fileName(number, 'ldb');
      if (names.has(name) && !this.#isClosed) await this.#link(name, size);
    }
  }

  /** Makes no further link, and removes those that it can. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#linked.size > 0) await removeReplaced(this.#files).catch(() => undefined);
  }

  async #link(name: string, size: number): Promise<void> {
    try {
      if (this.#linked.size === 0) await this.#links.makeDirectory();
      this.#linked.set(name, size);
      await this.#files.linkInto(FOLDER, name);
    } catch (error) {
      // Without hard links or space, LevelDB frees the table itself.
      if (codeOf(error) === undefined) throw error;
    }
  }
}
