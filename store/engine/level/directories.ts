/**
 * The directories of a replica's state (R43, R46). A *generation* is the number of one:
 *
 *   state/CURRENT-STATE    names the generation in use (`formats/pointer.ts`)
 *   state/<generation>/    LevelDB, or links to the files that another member is being sent
 *   state/damaged/         the last one that was found damaged and replaced; nothing reads it
 *
 * The links have a generation so that the next start removes them, whichever release it runs.
 *
 * The pointer is replaced by a rename of a synced file and a sync of the directory; before that,
 * the new directory and its name are synced. It is written before the very first directory is made,
 * so that directories without a pointer are never mistaken for leftovers of a crash.
 */
import { join } from 'node:path';
import type { Disk } from '../../../base/ports/disk';
import { corrupt, storeError } from '../../errors';
import type { OtherFiles } from '../engine-set';
import { decodePointer, encodePointer, FIRST_GENERATION, POINTER_FILE } from './formats/pointer';
import { LevelFiles } from './level-files';
import { FOLDER as UNVERIFIED } from './verification/unverified-links';

const DAMAGED = 'damaged';

/** `directory` is on `disk`, whose real path is `root`. */
export interface StateDirectoriesOptions {
  readonly disk: Disk;
  readonly root: string;
  readonly directory: string;
}

/** The generations and their pointer, as files. It knows nothing of open engines. */
export class StateDirectories {
  /** The real path of the directory that holds them all. */
  readonly location: string;
  readonly #options: StateDirectoriesOptions;

  constructor(options: StateDirectoriesOptions) {
    this.#options = options;
    this.location = join(options.root, options.directory);
  }

  /** The generation in use. At the first start, it writes the pointer. */
  async readPointer(): Promise<number> {
    const { disk, directory } = this.#options;
    await disk.makeDirectory(directory);
    const bytes = await disk.readFile(`${directory}/${POINTER_FILE}`);
    return bytes === undefined ? this.#begin() : decodePointer(this.location, bytes);
  }

  /** Makes a generation the one in use, durably. */
  async pointTo(generation: number): Promise<void> {
    const { disk, directory } = this.#options;
    await disk.syncDirectory(this.pathOf(generation));
    await disk.syncDirectory(directory);
    await this.#writePointer(generation);
  }

  async generations(): Promise<number[]> {
    const names = await this.#options.disk.list(this.#options.directory);
    return names.filter((name) => /^[1-9][0-9]*$/.test(name)).map(Number);
  }

  async remove(generation: number): Promise<void> {
    const { disk, directory } = this.#options;
    await disk.remove(this.pathOf(generation));
    await disk.syncDirectory(directory);
  }

  /** Keeps the last database below a generation as `damaged`. Resolves with all that are gone. */
  async putAsideBelow(pointer: number): Promise<number[]> {
    const { disk, directory } = this.#options;
    const older = (await this.generations()).filter((each) => each < pointer);
    const isDatabase = new Set<number>();
    for (const each of older) {
      if ((await disk.list(this.pathOf(each))).includes('CURRENT')) isDatabase.add(each);
    }
    // The last one stays. That must not be a directory of outgoing files.
    older.sort((a, b) => Number(isDatabase.has(a)) - Number(isDatabase.has(b)));
    for (const generation of older) {
      const aside = `${directory}/${DAMAGED}`;
      await disk.remove(aside);
      await disk.rename(this.pathOf(generation), aside);
    }
    await disk.syncDirectory(directory);
    return older;
  }

  /** The directories that may hold data beside the database of a generation. */
  async otherThan(own: number): Promise<OtherFiles> {
    const { disk, directory } = this.#options;
    const links = await disk.list(`${this.pathOf(own)}/${UNVERIFIED}`);
    const others = (await this.generations()).filter((each) => each !== own).map(String);
    if (links.some((name) => name.endsWith('.ldb'))) others.push(`${own}/${UNVERIFIED}`);
    const kept = (await disk.list(directory)).filter((name) => name === DAMAGED);
    const locationOf = (name: string): string => join(this.location, name);
    return { temporary: others.map(locationOf), kept: kept.map(locationOf) };
  }

  filesOf(generation: number): LevelFiles {
    return new LevelFiles({
      disk: this.#options.disk,
      directory: this.pathOf(generation),
      location: this.locationOf(generation),
    });
  }

  /** A generation's path on the disk. */
  pathOf(generation: number): string {
    return `${this.#options.directory}/${generation}`;
  }

  /** A generation's real path. */
  locationOf(generation: number): string {
    return join(this.location, String(generation));
  }

  /** Writes the first pointer. Fails if the directory holds anything else. */
  async #begin(): Promise<number> {
    const names = await this.#options.disk.list(this.#options.directory);
    const found = names.filter((name) => !name.startsWith(POINTER_FILE));
    if (found.includes('CURRENT')) {
      throw storeError(
        'STORE_INVALID',
        `The store in ${this.location} has an unsupported pre-release layout: move the data ` +
          'directory aside, and start again',
        { details: { location: this.location } },
      );
    }
    if (found.length > 0) throw corrupt(this.location, `pointer file ${POINTER_FILE} is missing`);
    await this.#writePointer(FIRST_GENERATION);
    return FIRST_GENERATION;
  }

  async #writePointer(generation: number): Promise<void> {
    const { disk, directory } = this.#options;
    await disk.replaceFile(`${directory}/${POINTER_FILE}`, encodePointer(generation));
  }
}
