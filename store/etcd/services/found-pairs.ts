/** Collects the pairs of a range as its pages and their parts arrive. */
import { pairBytes } from '../../answer-size';
import type { KeyValue } from '../../kv';
import { EncodedPairs } from '../proto';

/** Pairs in key order, of which the leading ones may be encoded already. */
export class FoundPairs {
  encoded: EncodedPairs | undefined;
  /** Those that follow the encoded ones. */
  keyValues: readonly KeyValue[] = [];
  length = 0;
  /** As {@link pairBytes} counts them. */
  bytes = 0;
  lastKey: Uint8Array | undefined;
  /** The highest `modRevision`. */
  newestRevision = 0;

  add(keyValues: readonly KeyValue[]): this {
    for (const pair of keyValues) {
      this.bytes += pairBytes(pair);
      this.newestRevision = Math.max(this.newestRevision, pair.modRevision);
    }
    this.length += keyValues.length;
    this.lastKey = keyValues.at(-1)?.key ?? this.lastKey;
    this.keyValues = this.keyValues.concat(keyValues);
    return this;
  }

  /** Appends the pairs of `other`, and takes over their encoding. */
  addAll(other: FoundPairs): void {
    if (other.encoded !== undefined) this.encode().addAll(other.encoded);
    this.keyValues = this.keyValues.concat(other.keyValues);
    this.length += other.length;
    this.bytes += other.bytes;
    this.lastKey = other.lastKey ?? this.lastKey;
    this.newestRevision = Math.max(this.newestRevision, other.newestRevision);
  }

  /** Encodes the pairs that are not encoded yet, and returns all of them. */
  encode(): EncodedPairs {
    this.encoded ??= new EncodedPairs();
    this.encoded.add(this.keyValues);
    this.keyValues = [];
    return this.encoded;
  }
}
