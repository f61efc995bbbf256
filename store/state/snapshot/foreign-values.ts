/**
 * Keeps another store's values out of the engine that sorts its changes, whose merges would copy
 * each many times. A record there has a reference in place of its value:
 *
 *   u32 crc32 of the value · the address that the other store gave it
 */
import { viewOf } from '../../../base/encoding/bytes';
import { crc32 } from '../../../base/encoding/crc32';
import type { EngineEntry } from '../../engine';
import type { KeyValue } from '../../kv';
import { CurrentRecordMaker, decodeCurrent, decodeHistory, NAMESPACE } from '../../mvcc';
import { putSuperseded, RecordWriter, type CurrentRecord } from '../../mvcc';

const CRC_BYTES = 4;

/** Reads the value at an address again. */
export type ReadValue = (address: Uint8Array) => Uint8Array;

/** What replaces a value with this checksum. */
export function referenceTo(valueCrc: number, address: Uint8Array): Uint8Array {
  const reference = Buffer.allocUnsafe(CRC_BYTES + address.length);
  reference.writeUInt32BE(valueCrc);
  reference.set(address, CRC_BYTES);
  return reference;
}

/** Puts the values back into records. Throws a `RangeError` for one that has changed. */
export class ForeignValues {
  readonly #location: string;
  readonly #read: ReadValue;
  readonly #maker = new CurrentRecordMaker();
  readonly #writer = new RecordWriter();

  /** `location` is the engine's. */
  constructor(location: string, read: ReadValue) {
    this.#location = location;
    this.#read = read;
  }

  /** Completes a record of the current column. */
  current({ key, value }: EngineEntry): CurrentRecord {
    const { keyValue, modSub } = decodeCurrent(this.#location, key, value);
    return this.#maker.make(this.#withValue(keyValue), modSub);
  }

  /** Completes a record of any namespace. */
  complete(entry: EngineEntry): EngineEntry {
    if (entry.key[0] === NAMESPACE.current) {
      return { key: entry.key, value: this.current(entry).engineValue };
    }
    if (entry.key[0] !== NAMESPACE.history) return entry;
    const old = decodeHistory(this.#location, entry.key, entry.value);
    const version = { keyValue: this.#withValue(old.keyValue), modSub: old.sub };
    let completed = entry;
    const put = (key: Uint8Array, value: Uint8Array): void => void (completed = { key, value });
    const sink = { put, delete: () => undefined };
    putSuperseded(this.#writer, sink, version, old.supersededMain, old.supersededSub);
    return completed;
  }

  #withValue(pair: KeyValue): KeyValue {
    const value = this.#read(pair.value.subarray(CRC_BYTES));
    if (crc32(value) === viewOf(pair.value).getUint32(0)) return { ...pair, value };
    throw new RangeError(`a value of revision ${pair.modRevision} changed while it was read`);
  }
}
