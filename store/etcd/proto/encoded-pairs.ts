/**
 * The pairs of a range, encoded while they are read. They are copies, so the cache may reuse its
 * slabs while the response waits for its socket.
 */
import { concatBytes, copyRange, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { reuseChunk, takeChunk } from '../../../base/encoding/chunk-pool';
import { MessageBuffer, type Of } from '../../../base/protobuf';
import type { ChangeCursor } from '../../mvcc';
import { RangeResponse, type KeyValue } from './generated/etcd';
import { fieldBytes, recordPairBytes, writeField, writeRecordPair } from './record-pair';

type Pair = Of<typeof KeyValue>;

/** The first byte of the field `kvs`. */
const KVS_TAG = 0x12;

const scratch = new MessageBuffer();

/** The bytes of a `RangeResponse` that has only `kvs`. Pieces may end in the middle of a pair. */
export class EncodedPairs {
  readonly #pieces: Uint8Array[] = [];
  /** Follows the pieces. */
  #chunk = EMPTY_BYTES;
  #used = 0;

  add(kvs: readonly Pair[]): void {
    RangeResponse.write(scratch, { kvs });
    scratch.drain((bytes) => this.#append(bytes));
  }

  /** Copies a pair from its record. */
  addRecord(record: ChangeCursor): void {
    const length = recordPairBytes(record);
    const size = fieldBytes(length);
    const fits = this.#used + size <= this.#chunk.length;
    const target = fits ? this.#chunk : Buffer.allocUnsafe(size);
    const at = writeField(target, fits ? this.#used : 0, KVS_TAG, length);
    const end = writeRecordPair(record, target, at);
    if (fits) this.#used = end;
    else this.#append(target);
  }

  /**
   * The encoded bytes. The buffers are pooled: once they are sent, this object must not be used.
   */
  pieces(): readonly Uint8Array[] {
    if (this.#used > 0) {
      // A view would keep a whole chunk for a short result, and the pool would not get it back.
      this.#pieces.push(Buffer.from(this.#chunk.subarray(0, this.#used)));
      reuseChunk(this.#chunk);
      this.#chunk = EMPTY_BYTES;
      this.#used = 0;
    }
    return this.#pieces;
  }

  decode(): readonly Pair[] {
    return RangeResponse.decode(concatBytes(...this.pieces())).kvs;
  }

  #append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      if (this.#used === this.#chunk.length) {
        if (this.#used > 0) this.#pieces.push(this.#chunk);
        this.#chunk = takeChunk();
        this.#used = 0;
      }
      const end = Math.min(bytes.length, at + this.#chunk.length - this.#used);
      this.#used = copyRange(bytes, at, end, this.#chunk, this.#used);
      at = end;
    }
  }
}
