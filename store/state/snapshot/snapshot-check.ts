/**
 * A snapshot from elsewhere, checked while it is read (spec: store 7): each record, and at the end
 * that all of them together are what the header says. What becomes of the records is up to the
 * reader, who must not trust them before {@link SnapshotCheck.finish}.
 */
import { bytesId, equalBytes } from '../../../base/encoding/bytes';
import { hash128ToHex } from '../../../base/encoding/hash128';
import type { EngineEntry } from '../../engine';
import { isStoreError } from '../../errors';
import { META_KEYS, NAMESPACE } from '../../mvcc';
import { ReceivedRecords } from './received-records';
import {
  decodeSnapshotHeader,
  snapshotDamage,
  SnapshotStreamParser,
  type SnapshotHeader,
} from './snapshot-format';

const APPLIED = bytesId(META_KEYS.applied);

/** Checks one snapshot, once. */
export class SnapshotCheck {
  /** What the state will say of itself. */
  readonly header: SnapshotHeader;
  readonly #parser = new SnapshotStreamParser();
  readonly #records: ReceivedRecords;
  #isPositionRight = false;

  /** Takes the header; `STORE_CORRUPT` for damage, `STORE_INVALID` for another format. */
  constructor(header: Uint8Array) {
    this.header = decodeSnapshotHeader('a snapshot', header);
    this.#records = new ReceivedRecords(this.header.applied);
  }

  /** Where the record begins that was read last, in bytes behind the header. */
  get offset(): number {
    return this.#parser.offset;
  }

  /** How many keys there were so far. */
  get keys(): number {
    return this.#records.count(NAMESPACE.current);
  }

  /** The records that are whole with the next piece, cut anywhere; views on it. */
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
      throw refusal(error);
    }
  }

  /** Checks the next piece, for who does not want its records. */
  look(piece: Uint8Array): void {
    const records = this.take(piece);
    while (records.next().done !== true) continue;
  }

  /** There are no more pieces. */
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

/** Bytes that are no stream are refused like a stream that does not fit. */
function refusal(error: unknown): unknown {
  if (isStoreError(error) || !(error instanceof RangeError)) return error;
  return snapshotDamage(error.message, error);
}
