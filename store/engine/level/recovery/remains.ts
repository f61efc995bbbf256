/**
 * Reads what is left of a state's LevelDB directory, without LevelDB and without changing a file.
 * LevelDB itself would fail, or show an older version of a key in place of a lost one.
 *
 * The files come as layers, oldest first: each level from the deepest, each table of level 0, and
 * the logs. A change replaces those of earlier layers, and a lost part may hide a newer version of
 * any key in its range that no later layer has.
 */
import { bytesId, EMPTY_BYTES, keyAfter, viewOf } from '../../../../base/encoding/bytes';
import { VarintReader } from '../../../../base/encoding/varint';
import type { Disk } from '../../../../base/ports/disk';
import type { EngineRange } from '../../engine';
import { hasIndex, readTable, type LevelChange, type TablePart } from './table-remains';
import { POINTER_FILE } from '../formats/pointer';
import { codeOf, fileName } from '../level-files';
import { LevelManifest, type LevelTable } from '../formats/manifest';
import { LevelRecordReader } from '../formats/records';

export type { LevelChange };

/** Files whose changes are all newer than those of the same keys in earlier layers. */
export interface LevelLayer {
  /** Whether the earlier layers hold a whole state, as it was at some time. */
  readonly followsState: boolean;
  /** Yields only the newest change of each key in a table. Holds one file in memory. */
  parts(): AsyncGenerator<TablePart>;
}

/** What a merge may have done with damaged tables, as far as their originals show (S72). */
export interface MergedDamage {
  /** The keys that may be lost, outdated or wrong in the tables below level 0. */
  readonly ranges: readonly EngineRange[];
  /** The right changes, by the sequence numbers of their damaged copies. */
  readonly repairs: ReadonlyMap<number, LevelChange>;
}

const ALL_KEYS: EngineRange = { start: EMPTY_BYTES };
const PAGE_BYTES = 4096;
/** A batch starts with the u64 sequence number of its first change, and a u32 count of changes. */
const BATCH_HEADER_BYTES = 12;

/** The files of the generation in use. */
export class LevelRemains {
  /** What is wrong with the files that were read, a line for each. */
  readonly damage = new Set<string>();
  readonly #disk: Disk;
  #directory = '';
  #names: readonly string[] = [];
  #manifest: LevelManifest | undefined;

  private constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** `directory` is that of an engine set. */
  static async open(disk: Disk, directory: string): Promise<LevelRemains> {
    const remains = new LevelRemains(disk);
    remains.#directory = `${directory}/${await findGeneration(disk, directory)}`;
    remains.#names = await disk.list(remains.#directory);
    remains.#manifest = await remains.#readManifest();
    return remains;
  }

  /**
   * False without a manifest. Each table is then a layer, in no order and perhaps long replaced, so
   * only sequence numbers tell which change is newer.
   */
  get isOrdered(): boolean {
    return this.#manifest !== undefined;
  }

  layers(): LevelLayer[] {
    const layer = (tables: readonly Table[], followsState = false): LevelLayer => ({
      followsState,
      parts: () => this.#readTables(tables),
    });
    const logs = { followsState: this.isOrdered, parts: () => this.#readLogs() };
    if (this.#manifest === undefined) {
      return [...numbersOf(this.#names, 'ldb').map((number) => layer([{ number }])), logs];
    }
    const tables = [...this.#manifest.tables.values()];
    const inLevel = (level: number): LevelTable[] => tables.filter((each) => each.level === level);
    const levels = [6, 5, 4, 3, 2, 1].map((level) =>
      layer(inLevel(level).sort((a, b) => (a.smallest < b.smallest ? -1 : 1))),
    );
    const newest = inLevel(0).sort((a, b) => a.number - b.number);
    return [...levels, ...newest.map((table) => layer([table], true)), logs];
  }

  /** Examines the originals of the tables that were merged before they were verified. */
  async mergedDamage(): Promise<MergedDamage> {
    const ranges: EngineRange[] = [];
    const repairs = new Map<number, LevelChange>();
    for (const number of numbersOf(await this.#disk.list(`${this.#directory}/unverified`), 'ldb')) {
      if (this.#manifest?.tables.has(number) ?? this.#names.includes(fileName(number, 'ldb'))) {
        continue;
      }
      const name = `unverified/${fileName(number, 'ldb')}`;
      const bytes = (await this.#read(name)) ?? EMPTY_BYTES;
      const spoiled = hasIndex(bytes) ? [] : [ALL_KEYS];
      for (const { changes = [], range, misread } of readTable(bytes, ALL_KEYS)) {
        if (misread === undefined) continue;
        for (const change of changes) repairs.set(change.sequence, change);
        // A key that is out of order keeps a merge from matching the keys up to it.
        spoiled.push(misread().reduce(widened, range));
      }
      if (spoiled.length > 0) this.#note(name, 'was damaged when LevelDB merged it');
      ranges.push(...spoiled);
    }
    return { ranges, repairs };
  }

  async *#readTables(tables: readonly Table[]): AsyncGenerator<TablePart> {
    let last: Uint8Array | undefined;
    const isNewest = ({ key }: LevelChange): boolean => {
      const isRepeated = last !== undefined && Buffer.compare(last, key) === 0;
      last = key;
      return !isRepeated;
    };
    for (const table of tables) {
      const name = fileName(table.number, 'ldb');
      const bytes = (await this.#read(name)) ?? (await this.#read(`unverified/${name}`));
      if (bytes === undefined) this.#note(name, 'is missing');
      else if (!hasIndex(bytes)) this.#note(name, 'has a damaged or missing end');
      for (const part of readTable(bytes ?? EMPTY_BYTES, boundsOf(table))) {
        const { changes, misread } = part;
        if (misread) this.#note(name, changes ? 'has a flipped bit, corrected' : 'has a bad block');
        yield { ...part, changes: changes?.filter(isNewest) };
      }
    }
  }

  /** The batches up to the first gap. The WAL has the entries of all of them (S4). */
  async *#readLogs(): AsyncGenerator<TablePart> {
    let next: number | undefined;
    for (const number of numbersOf(this.#names, 'log')) {
      if (number < (this.#manifest?.logNumber ?? 0)) continue;
      const bytes = (await this.#read(fileName(number, 'log'))) ?? EMPTY_BYTES;
      for (const record of new LevelRecordReader().read(bytes)) {
        const sequence = Number(viewOf(record.bytes).getBigUint64(0, true));
        if (sequence !== (next ?? sequence)) return;
        const changes = changesOfBatch(record.bytes, sequence);
        next = sequence + changes.length;
        yield { changes, range: ALL_KEYS };
      }
      if (next === undefined && bytes.length > 0) return;
    }
  }

  /** Undefined if it may not describe the files. */
  async #readManifest(): Promise<LevelManifest | undefined> {
    const name = bytesId((await this.#read('CURRENT')) ?? EMPTY_BYTES).trim();
    const bytes = this.#names.includes(name) ? await this.#read(name) : undefined;
    const manifest = new LevelManifest();
    for (const record of manifest.reader.read(bytes ?? EMPTY_BYTES)) manifest.apply(record.bytes);
    const present = new Set(numbersOf(this.#names, 'ldb'));
    const missing = [...manifest.tables.keys()].filter((number) => !present.has(number));
    // A manifest that has lost its end names the log of a flush, or the inputs of a merge.
    const hasLog = this.#names.includes(fileName(manifest.logNumber, 'log'));
    const hasOthers = [...present].some((number) => !manifest.tables.has(number));
    const isOutdated = hasOthers && (!hasLog || missing.length > 1);
    if (manifest.logNumber > 0 && !manifest.reader.isInvalid && !isOutdated) return manifest;
    this.damage.add(`${this.#directory} has no manifest that matches its files`);
    return undefined;
  }

  /** Pages that the disk cannot read come as zeros. */
  async #read(name: string): Promise<Uint8Array | undefined> {
    const path = `${this.#directory}/${name}`;
    const unlessEio = (error: unknown): Uint8Array => {
      if (codeOf(error) !== 'EIO') throw error;
      return EMPTY_BYTES;
    };
    try {
      return await this.#disk.readFile(path);
    } catch (error) {
      unlessEio(error);
    }
    const file = await this.#disk.open(path, { create: false });
    try {
      const bytes = new Uint8Array(await file.size());
      for (let at = 0; at < bytes.length; at += PAGE_BYTES) {
        bytes.set(await file.readAt(at, PAGE_BYTES).catch(unlessEio), at);
      }
      return bytes;
    } finally {
      await file.close();
    }
  }

  #note(name: string, what: string): void {
    this.damage.add(`${this.#directory}/${name} ${what}`);
  }
}

type Table = Pick<LevelTable, 'number'> & Partial<LevelTable>;

/** The generation that the pointer names, or else the newest database. */
async function findGeneration(disk: Disk, directory: string): Promise<number> {
  const pointer = await disk.readFile(`${directory}/${POINTER_FILE}`);
  const named = parseInt(bytesId(pointer ?? EMPTY_BYTES), 10);
  const generations = (await disk.list(directory)).map(Number).filter(Number.isInteger);
  if (generations.includes(named)) return named;
  for (const generation of generations.sort((a, b) => b - a)) {
    if ((await disk.list(`${directory}/${generation}`)).includes('CURRENT')) return generation;
  }
  return generations[0] ?? 1;
}

function numbersOf(names: readonly string[], extension: 'ldb' | 'log'): number[] {
  const files = names.filter((name) => /^\d+\./.test(name) && name.endsWith(`.${extension}`));
  return files.map((name) => parseInt(name, 10)).sort((a, b) => a - b);
}

function boundsOf({ smallest, largest }: Table): EngineRange {
  if (smallest === undefined || largest === undefined) return ALL_KEYS;
  return { start: Buffer.from(smallest, 'latin1'), end: keyAfter(Buffer.from(largest, 'latin1')) };
}

function widened({ start, end }: EngineRange, { key }: LevelChange): EngineRange {
  return {
    start: Buffer.compare(key, start) < 0 ? key : start,
    end: end !== undefined && Buffer.compare(key, end) >= 0 ? keyAfter(key) : end,
  };
}

/** Each change is u8 1, a key and a value, or u8 0 and a key. Both come after their lengths. */
function changesOfBatch(batch: Uint8Array, first: number): LevelChange[] {
  const reader = new VarintReader(batch, BATCH_HEADER_BYTES);
  const readBytes = (): Uint8Array => {
    const length = reader.next();
    return batch.subarray(reader.offset, (reader.offset += length));
  };
  const changes: LevelChange[] = [];
  while (reader.offset < batch.length) {
    const isPut = reader.next() === 1;
    const key = readBytes();
    changes.push({ key, value: isPut ? readBytes() : undefined, sequence: first + changes.length });
  }
  return changes;
}
