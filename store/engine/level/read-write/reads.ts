/** The reads of a LevelDB engine, which keep out of damaged and unverified tables. */
import { assert } from '../../../../base/assert';
import type { EngineEntry, EngineIterator, EngineRange } from '../../engine';
import { iterateAdmitted, readAdmitted, readAdmittedSync } from '../verification/admitted-reads';
import type { DamagedKeys } from '../verification/damaged-keys';
import type { LevelSnapshots } from './snapshots';
import type { UnverifiedTables } from '../verification/unverified-tables';
import type { NativeGarbage } from './native-garbage';

/** The parts of the engine that reads use. */
export interface ReadParts {
  readonly database: { getSync(key: Uint8Array): Uint8Array | undefined };
  readonly snapshots: LevelSnapshots;
  readonly damaged: DamagedKeys | undefined;
  readonly unverified: UnverifiedTables | undefined;
  readonly garbage: NativeGarbage;
  /** What to throw for an error of LevelDB. */
  readonly translate: (error: unknown) => unknown;
}

/** See the methods of `KvEngine`. */
export class LevelReads {
  readonly #parts: ReadParts;

  constructor(parts: ReadParts) {
    this.#parts = parts;
  }

  get knowsDamage(): boolean {
    return this.#parts.damaged?.hasAny === true || this.#parts.unverified?.damage !== undefined;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    this.#parts.damaged?.rejectGet(key);
    const read = (): Uint8Array | undefined => this.#parts.database.getSync(key);
    const pending = this.#pending;
    return this.#unlessClosed(pending ? () => readAdmittedSync(pending, key, read) : read);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    if (keys.length === 0) return [];
    for (const key of keys) this.#parts.damaged?.rejectGet(key);
    const read = (): Promise<readonly (Uint8Array | undefined)[]> =>
      this.knowsDamage ? this.#seekMany(keys) : this.#parts.snapshots.getMany(keys);
    try {
      const pending = this.#pending;
      return await (pending ? readAdmitted(pending, keys, read) : read());
    } catch (error) {
      throw this.#parts.translate(error);
    }
  }

  iterate(range: EngineRange): EngineIterator {
    const native = this.#unlessClosed(() => this.#parts.snapshots.iterate(range));
    const pending = this.#pending;
    const next = pending ? iterateAdmitted(pending, native, range) : native;
    let position = range.start;
    /** The iterator keeps a native copy of its last chunk. */
    let lastChunk: readonly EngineEntry[] = [];
    return {
      next: async (count) => {
        assert(count >= 1, 'an iterator is asked for at least one pair', { count });
        this.#parts.damaged?.rejectScan(position);
        try {
          const entries = await next.next(count);
          position = entries.at(-1)?.key ?? position;
          lastChunk = entries;
          return entries;
        } catch (error) {
          throw this.#parts.translate(error);
        }
      },
      close: () => {
        for (const { key, value } of lastChunk) this.#parts.garbage.add(key.length + value.length);
        lastChunk = [];
        return next.close();
      },
    };
  }

  /** Lookups would soon make LevelDB merge a damaged table, which can abort the process. */
  async #seekMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const { snapshots, damaged } = this.#parts;
    const values: (Uint8Array | undefined)[] = [];
    for (const key of keys) {
      damaged?.rejectGet(key);
      if (damaged?.maySeek(key) === false) values.push(...(await snapshots.getMany([key])));
      else values.push(await snapshots.seek(key));
    }
    return values;
  }

  get #pending(): UnverifiedTables | undefined {
    const { unverified } = this.#parts;
    return unverified?.isPending === true ? unverified : undefined;
  }

  #unlessClosed<T>(begin: () => T): T {
    try {
      return begin();
    } catch (error) {
      throw this.#parts.translate(error);
    }
  }
}
