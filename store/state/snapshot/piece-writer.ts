/** Writes the stream of `snapshot-format.ts`, in pieces of whole records. */
import { assert } from '../../../base/assert';
import { copyRange, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { varintLength, writeVarint } from '../../../base/encoding/varint';
import type { EngineEntry } from '../../engine';
import { CHANGE_KEY_BYTES, NAMESPACE, writeChangeKey, type ChangeCursor } from '../../mvcc';
import { encodedBytes, encodeEnd } from './snapshot-format';

const PIECE_BYTES_MAX = 1024 * 1024;

/** Takes records in key order. It allocates for a piece, but not for a record. */
export class PieceWriter {
  /** The size of the next pieces. Only a single record makes a larger one. */
  pieceBytes = PIECE_BYTES_MAX;
  readonly #full: Uint8Array[] = [];
  readonly #counts = new Map<number, number>();
  #changes = 0;
  #bytes = EMPTY_BYTES;
  #at = 0;

  add(record: EngineEntry): void {
    const { key, value } = record;
    const namespace = key[0] as number;
    this.#counts.set(namespace, (this.#counts.get(namespace) ?? 0) + 1);
    this.#makeRoom(encodedBytes(record));
    this.#append(key, 0, key.length);
    this.#append(value, 0, value.length);
  }

  /** Adds a put or a delete that the cursor has just verified, with its checksum. */
  addChange({ main, sub, bytes, start, recordBytes, isBorrowed }: ChangeCursor): true {
    assert(!isBorrowed, 'an export reads the disk (S56)');
    const valueBytes = recordBytes - CHANGE_KEY_BYTES;
    this.#changes += 1;
    this.#makeRoom(1 + varintLength(valueBytes) + recordBytes);
    this.#bytes[this.#at] = CHANGE_KEY_BYTES;
    writeChangeKey(this.#bytes, this.#at + 1, main, sub);
    this.#at += 1 + CHANGE_KEY_BYTES;
    this.#append(bytes, start, start + valueBytes);
    return true;
  }

  takeFull(): Uint8Array[] {
    return this.#full.splice(0);
  }

  /** The records after the full pieces, if any. */
  takeRest(): Uint8Array {
    const rest = this.#bytes.subarray(0, this.#at);
    this.#bytes = this.#bytes.subarray(this.#at);
    this.#at = 0;
    return rest;
  }

  /** All that is left, and the end marker. */
  finish(): Uint8Array[] {
    if (this.#changes > 0) this.#counts.set(NAMESPACE.change, this.#changes);
    const pieces = [...this.takeFull(), this.takeRest(), encodeEnd(this.#counts)];
    return pieces.filter(({ length }) => length > 0);
  }

  #makeRoom(bytes: number): void {
    if (this.#at + bytes <= this.#bytes.length) return;
    if (this.#at > 0) this.#full.push(this.takeRest());
    this.#bytes = new Uint8Array(Math.max(bytes, Math.min(this.pieceBytes, PIECE_BYTES_MAX)));
  }

  #append(source: Uint8Array, from: number, to: number): void {
    const at = writeVarint(this.#bytes, this.#at, to - from);
    this.#at = copyRange(source, from, to, this.#bytes, at);
  }
}
