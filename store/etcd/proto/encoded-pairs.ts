/**
 * The pairs of a long range, encoded while they are read. Each record has its own buffer and
 * several objects, and collecting them is cheap only if they do not outlive the young generation.
 */
import { concatBytes, copyBytes, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { CHUNK_BYTES, takeChunk } from '../../../base/encoding/chunk-pool';
import { MessageBuffer, type Of } from '../../../base/protobuf';
import { RangeResponse, type KeyValue } from './generated/etcd';

type Pair = Of<typeof KeyValue>;

const scratch = new MessageBuffer();

/** The bytes of a `RangeResponse` that has only `kvs`. Pieces may end in the middle of a pair. */
export class EncodedPairs {
  #pieces: Uint8Array[] = [];
  /** Follows the pieces, and is being filled unless `#used` is 0. */
  #chunk = EMPTY_BYTES;
  #used = 0;

  add(kvs: readonly Pair[]): void {
    RangeResponse.write(scratch, { kvs });
    scratch.drain((bytes) => this.#append(bytes));
  }

  /**
   * The encoded bytes. The buffers are pooled: once they are sent, this object must not be used.
   */
  pieces(): readonly Uint8Array[] {
    return [...this.#pieces, this.#chunk.subarray(0, this.#used)];
  }

  /** A copy whose pieces may be sent any number of times. */
  shared(): EncodedPairs {
    const copy = new EncodedPairs();
    copy.#pieces = this.pieces().map(copyBytes);
    return copy;
  }

  decode(): readonly Pair[] {
    return RangeResponse.decode(concatBytes(...this.pieces())).kvs;
  }

  #append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      if (this.#used === 0) this.#chunk = takeChunk();
      const part = bytes.subarray(at, at + CHUNK_BYTES - this.#used);
      this.#chunk.set(part, this.#used);
      at += part.length;
      this.#used = (this.#used + part.length) % CHUNK_BYTES;
      if (this.#used === 0) this.#pieces.push(this.#chunk);
    }
  }
}
