/**
 * A size-bounded cache of recently written current records. An overwrite needs the old record, and
 * an engine point read costs several times as much as a cache hit. Apply is the only writer, and
 * keeps the cache consistent.
 *
 * It uses two generations instead of LRU order. Used records go to the young one; when that reaches
 * half of the limit it replaces the old one. A map with constant single deletions costs several
 * times as much.
 */
import type { CurrentRecord } from '../../mvcc';

/** The overhead per record: objects, views and the map entry. */
const RECORD_OVERHEAD_BYTES = 800;

/** Caches current records by key, and evicts those not used recently. */
export class RecordCache {
  readonly #youngBytesMax: number;
  #young = new Map<string, CurrentRecord>();
  #old = new Map<string, CurrentRecord>();
  #youngBytes = 0;

  constructor(bytesMax: number) {
    this.#youngBytesMax = bytesMax / 2;
  }

  get(id: string): CurrentRecord | undefined {
    const young = this.#young.get(id);
    if (young !== undefined) return young;
    const old = this.#old.get(id);
    if (old !== undefined) this.#add(id, old);
    return old;
  }

  /**
   * Sets what the key is now; undefined for deleted. A record is kept only if the one before would
   * have been a hit, were all writes of its size. Others would evict useful records, and live just
   * long enough to need a full garbage collection. Most new keys are never overwritten (events).
   */
  replace(
    id: string,
    previous: CurrentRecord | undefined,
    record: CurrentRecord | undefined,
  ): void {
    const age = (record?.keyValue.modRevision ?? 0) - (previous?.keyValue.modRevision ?? -Infinity);
    if (record !== undefined && age * sizeOf(record) <= 2 * this.#youngBytesMax) {
      this.#add(id, record);
      return;
    }
    // A deleted record's bytes still count, which only makes the next rotation come earlier.
    this.#young.delete(id);
    this.#old.delete(id);
  }

  clear(): void {
    this.#young.clear();
    this.#old.clear();
  }

  #add(id: string, record: CurrentRecord): void {
    this.#young.set(id, record);
    this.#youngBytes += sizeOf(record);
    if (this.#youngBytes <= this.#youngBytesMax) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngBytes = 0;
  }
}

function sizeOf({ engineKey, engineValue }: CurrentRecord): number {
  return engineKey.length + engineValue.length + RECORD_OVERHEAD_BYTES;
}
