/**
 * The records of the last small range that a command has read. A delete counts its range and then
 * loads it, and every waiter for a lock reads the same prefix. Each trip to the engine would cost
 * as much as ten puts.
 *
 * It follows each change as that is staged, so reading it never ends a batch. Nothing but apply
 * reads it, and a batch that fails to be written ends the process.
 */
import { bytesId, copyBytes } from '../../../base/encoding/bytes';
import { chunksOf, type EngineEntry, type KvEngine } from '../../engine';
import { countBelow } from '../../key-range';
import type { KeyRange } from '../../kv';
import { decodeCurrent, type CurrentRecord, type SweepQueue } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { iterateCurrent } from '../read/current-column';

/** Above the `bytesId` of every key. */
const NO_END = '\u0100';

/** Holds one whole range, or nothing. */
export class RangeCache {
  readonly #keysMax: number;
  readonly #bytesMax: number;
  readonly #loadsSkipped: number;
  /** The bounds are `bytesId`s, and the records are in key order. */
  #held: { start: string; end: string; records: CurrentRecord[]; bytes: number } | undefined;
  #loadsToSkip = 0;

  constructor({ batchLimits: { keysMax, bytesMax }, rangeLoadsSkipped }: StoreTuning) {
    this.#loadsSkipped = rangeLoadsSkipped;
    this.#keysMax = Math.ceil(keysMax / 2);
    this.#bytesMax = bytesMax / 32;
  }

  /** The records of a range, if it lies within the held one. */
  get({ start, end }: KeyRange): readonly CurrentRecord[] | undefined {
    const held = this.#held;
    if (held === undefined || bytesId(start) < held.start || endId(end) > held.end)
      return undefined;
    const { records } = held;
    return records.slice(countBelow(records, start, keyOf), end && countBelow(records, end, keyOf));
  }

  /** Holds this range instead, if it is small. The engine must have all its changes. */
  async load(engine: KvEngine, sweeps: SweepQueue, range: KeyRange): Promise<void> {
    if (this.#loadsToSkip > 0) {
      this.#loadsToSkip -= 1;
      return;
    }
    const entries: EngineEntry[] = [];
    let bytes = 0;
    for await (const chunk of chunksOf(iterateCurrent(engine, sweeps, range), this.#keysMax + 1)) {
      for (const { key, value } of chunk) bytes += key.length + value.length;
      if (entries.push(...chunk) > this.#keysMax || bytes > this.#bytesMax) {
        this.#loadsToSkip = this.#loadsSkipped;
        return;
      }
    }
    const records = entries.map(({ key, value }) => decodeCurrent(engine.location, key, value));
    this.#held = { start: bytesId(range.start), end: endId(range.end), records, bytes };
  }

  /** Follows a staged change of the key with this `bytesId`. */
  change(id: string, previous?: CurrentRecord, record?: CurrentRecord): void {
    const held = this.#held;
    if (held === undefined || id < held.start || id >= held.end) return;
    const at = countBelow(held.records, Buffer.from(id, 'latin1'), keyOf);
    held.records.splice(at, previous ? 1 : 0, ...(record ? [copyOf(record)] : []));
    held.bytes += bytesOf(record) - bytesOf(previous);
    if (held.records.length > this.#keysMax || held.bytes > this.#bytesMax) this.clear();
  }

  clear(): void {
    this.#held = undefined;
  }
}

function endId(end: Uint8Array | undefined): string {
  return end === undefined ? NO_END : bytesId(end);
}

/** A staged record would retain its whole slab (R94). */
function copyOf({ engineKey, engineValue }: CurrentRecord): CurrentRecord {
  return decodeCurrent('memory', copyBytes(engineKey), copyBytes(engineValue));
}

function keyOf({ keyValue }: CurrentRecord): Uint8Array {
  return keyValue.key;
}

function bytesOf(record: CurrentRecord | undefined): number {
  return record === undefined ? 0 : record.engineKey.length + record.engineValue.length;
}
