/**
 * Verifies a snapshot as it is read: each record, and finally that they match the header together.
 * The reader must not trust the records before {@link SnapshotCheck.finish}.
 */
import { assert } from '../../../base/assert';
import { equalBytes } from '../../../base/encoding/bytes';
import { KeyIndex, META_KEYS, NAMESPACE, Replay, SCHEMA_VERSION } from '../../mvcc';
import type { ChangeCursor, HistoryStart } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { ReceivedRecords } from './received-records';
import {
  asSnapshotDamage,
  decodeSnapshotHeader,
  snapshotDamage,
  SnapshotStreamParser,
  type SnapshotHeader,
  type StreamRecord,
} from './snapshot-format';

/** How much a check does. */
export interface SnapshotCheckOptions {
  /** Also verifies the state hash, which takes the memory of a member's index. */
  readonly buildsIndex?: boolean;
  readonly tuning?: StoreTuning | undefined;
}

/** Takes a verified record, and is done with both arguments when it returns. */
export type OnChecked = (record: StreamRecord, change: ChangeCursor | undefined) => void;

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

  /** Checks the records that this piece completes. Pieces may be split anywhere. */
  look(piece: Uint8Array, onRecord?: OnChecked): void {
    assert(this.header.schema >= SCHEMA_VERSION, 'an old snapshot is upgraded first');
    // What the consumer throws says nothing about the snapshot.
    const consumer = { isRunning: false };
    try {
      this.#parser.take(piece, (record) => {
        const change = this.#add(record);
        consumer.isRunning = true;
        onRecord?.(record, change);
        consumer.isRunning = false;
      });
    } catch (error) {
      throw consumer.isRunning ? error : asSnapshotDamage(error);
    }
    if (this.#parser.counts !== undefined) this.#records.end(this.#parser.counts);
  }

  /** Runs the final checks after the last piece. */
  finish(): void {
    if (this.#parser.counts === undefined) throw snapshotDamage('unexpected end of data');
    if (!this.#isPositionRight) {
      throw snapshotDamage('the applied position does not match the header');
    }
    this.#records.checkSums(this.index?.hash);
  }

  #add(record: StreamRecord): ChangeCursor | undefined {
    const change = this.#records.add(record);
    if (change !== undefined && this.index !== undefined) {
      this.#replay ??= new Replay({ ...this.start, location: 'a snapshot' }, this.index);
      this.#replay.add(change.lend(), change.recordBytes);
    } else if (record.namespace === NAMESPACE.meta && equalBytes(record.key, META_KEYS.applied)) {
      this.#isPositionRight = equalBytes(record.value, this.header.appliedValue);
    }
    return change;
  }
}
