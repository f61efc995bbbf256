/**
 * Verifies a snapshot as it is read: each record, and finally that they match the header together.
 * The reader must not trust the records before {@link SnapshotCheck.finish}.
 */
import { bytesId, equalBytes } from '../../../base/encoding/bytes';
import { hash128ToHex } from '../../../base/encoding/hash128';
import type { EngineEntry } from '../../engine';
import { META_KEYS, NAMESPACE } from '../../mvcc';
import { ReceivedRecords } from './received-records';
import {
  asSnapshotDamage,
  decodeSnapshotHeader,
  snapshotDamage,
  SnapshotStreamParser,
  type SnapshotHeader,
} from './snapshot-format';

const APPLIED = bytesId(META_KEYS.applied);

/** Checks one snapshot, once. */
export class SnapshotCheck {
  /** The header that the records must match. */
  readonly header: SnapshotHeader;
  readonly #parser = new SnapshotStreamParser();
  readonly #records: ReceivedRecords;
  #isPositionRight = false;

  /** Throws `STORE_CORRUPT` for a corrupt header, and `STORE_INVALID` for another format. */
  constructor(header: Uint8Array) {
    this.header = decodeSnapshotHeader('a snapshot', header);
    this.#records = new ReceivedRecords(this.header.applied);
  }

  /** The offset of the last record read, in bytes after the header. */
  get offset(): number {
    return this.#parser.offset;
  }

  /** How many keys there were so far. */
  get keys(): number {
    return this.#records.count(NAMESPACE.current);
  }

  /** Yields views of the records that this piece completes. Pieces may be split anywhere. */
  *take(piece: Uint8Array): Generator<EngineEntry> {
    try {
      for (const item of this.#parser.take(piece)) {
        if (item.kind === 'end') this.#records.end(item.counts);
        else {
          this.#records.add(item.key, item.value);
          if (item.key[0] === NAMESPACE.meta) this.#lookAtPosition(item);
          yield item;
        }
      }
    } catch (error) {
      throw asSnapshotDamage(error);
    }
  }

  /** Checks the next piece, and discards its records. */
  look(piece: Uint8Array): void {
    const records = this.take(piece);
    while (records.next().done !== true) continue;
  }

  /** Runs the final checks after the last piece. */
  finish(): void {
    if (!this.#parser.isAtEnd) throw snapshotDamage('unexpected end of data');
    if (!this.#isPositionRight)
      throw snapshotDamage('the applied position does not match the header');
    const { stateHash } = this.header.applied;
    if (hash128ToHex(this.#records.stateHash) === hash128ToHex(stateHash)) return;
    throw snapshotDamage('the state hash does not match the header');
  }

  #lookAtPosition({ key, value }: EngineEntry): void {
    if (bytesId(key) !== APPLIED) return;
    this.#isPositionRight = equalBytes(value, this.header.appliedValue);
  }
}
