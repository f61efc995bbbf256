/**
 * Verifies a snapshot as it is read: each record, and finally that they match the header together.
 * The reader must not trust the records before {@link SnapshotCheck.finish}.
 */
import { assert } from '../../../base/assert';
import { equalBytes } from '../../../base/encoding/bytes';
import type { EngineEntry } from '../../engine';
import { KeyIndex, META_KEYS, NAMESPACE, Replay, SCHEMA_VERSION } from '../../mvcc';
import type { HistoryStart, StoredChange } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { ReceivedRecords } from './received-records';
import {
  asSnapshotDamage,
  decodeSnapshotHeader,
  snapshotDamage,
  SnapshotStreamParser,
  type SnapshotHeader,
} from './snapshot-format';

/** How much a check does. */
export interface SnapshotCheckOptions {
  /** Also verifies the state hash, which takes the memory of a member's index. */
  readonly buildsIndex?: boolean;
  readonly tuning?: StoreTuning | undefined;
}

/** A record of a snapshot, as views on its piece. */
export interface CheckedRecord extends EngineEntry {
  /** What a record of the namespace `change` holds. */
  readonly change: StoredChange | undefined;
}

/** Checks one snapshot of today's layout, once. */
export class SnapshotCheck {
  /** The header that the records must match. */
  readonly header: SnapshotHeader;
  /** With `buildsIndex`, the index of the changes so far. */
  readonly index: KeyIndex | undefined;
  readonly #parser = new SnapshotStreamParser();
  readonly #records: ReceivedRecords;
  #replay: Replay | undefined;
  #isPositionRight = false;

  /** Throws `STORE_CORRUPT` for a corrupt header, and `STORE_INVALID` for another format. */
  constructor(header: Uint8Array, { buildsIndex = false, tuning }: SnapshotCheckOptions = {}) {
    this.header = decodeSnapshotHeader('a snapshot', header);
    this.index = buildsIndex ? new KeyIndex(tuning?.index) : undefined;
    this.#records = new ReceivedRecords(this.header.applied);
  }

  /** The offset of the last record read, in bytes after the header. */
  get offset(): number {
    return this.#parser.offset;
  }

  /** How many keys the header names. */
  get keys(): number {
    return this.header.keys ?? 0;
  }

  /** Where the history begins, once the meta records are read. */
  get start(): HistoryStart {
    return this.#records.start;
  }

  /** Yields the records that this piece completes. Pieces may be split anywhere. */
  *take(piece: Uint8Array): Generator<CheckedRecord> {
    assert(this.header.schema >= SCHEMA_VERSION, 'an old snapshot is upgraded first');
    try {
      for (const item of this.#parser.take(piece)) {
        if (item.kind === 'end') this.#records.end(item.counts);
        else yield this.#add(item);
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
    if (!this.#isPositionRight) {
      throw snapshotDamage('the applied position does not match the header');
    }
    this.#records.checkSums(this.index?.hash);
  }

  #add({ key, value }: EngineEntry): CheckedRecord {
    const change = this.#records.add(key, value);
    if (change !== undefined && this.index !== undefined) {
      this.#replay ??= new Replay({ ...this.start, location: 'a snapshot' }, this.index);
      this.#replay.add(change, key.length + value.length);
    } else if (key[0] === NAMESPACE.meta && equalBytes(key, META_KEYS.applied)) {
      this.#isPositionRight = equalBytes(value, this.header.appliedValue);
    }
    return { key, value, change };
  }
}
