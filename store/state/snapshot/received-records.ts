/**
 * Verifies a whole state that is being received or scrubbed: each record's checksum, namespace and
 * order, the sums of the tables, and that no change is missing. It writes nothing.
 */
import { compareBytes, EMPTY_BYTES, equalBytes } from '../../../base/encoding/bytes';
import type { Hash128 } from '../../../base/encoding/hash128';
import type { StoreError } from '../../errors';
import { ChangeCursor, ChangeSequence, checkedBody, cutOf, decodeMetaCounter } from '../../mvcc';
import { FIRST_REVISION, META_KEYS, NAMESPACE, snapshotMetaKeys } from '../../mvcc';
import { TABLE_NAMESPACES, TableSums } from '../../mvcc';
import type { AppliedRecord, HistoryStart } from '../../mvcc';
import { snapshotDamage, type RecordCounts, type StreamRecord } from './snapshot-format';

/** The source of the records, for error messages. */
export interface RecordsOrigin {
  readonly location: string;
  /** Creates the error for an inconsistency between records. */
  readonly refuse: (what: string) => StoreError;
}

const OUT_OF_ORDER = 'records are not in key order';
const SNAPSHOT: RecordsOrigin = { location: 'a snapshot', refuse: snapshotDamage };

/** Checks the records of a stream in order, and throws `STORE_CORRUPT` on any mismatch. */
export class ReceivedRecords {
  /** Known once the meta records have come, which are the first. */
  readonly start: { -readonly [Name in keyof HistoryStart]: number } = {
    compactDone: 0,
    baseRevision: FIRST_REVISION,
  };
  readonly #applied: AppliedRecord;
  readonly #origin: RecordsOrigin;
  readonly #counts = new Map<number, number>();
  readonly #sums = new TableSums();
  readonly #change = new ChangeCursor();
  #changeCount = 0;
  #sequence: ChangeSequence | undefined;
  #lastKey = EMPTY_BYTES;

  constructor(applied: AppliedRecord, origin = SNAPSHOT) {
    this.#applied = applied;
    this.#origin = origin;
  }

  /** Returns the change that the record holds, if any. The bytes must not change afterwards. */
  add(record: StreamRecord): ChangeCursor | undefined {
    if (record.namespace === NAMESPACE.change) return this.#addChange(record);
    const { location, refuse } = this.#origin;
    const { namespace, key, value } = record;
    const isInOrder = this.#changeCount === 0 || namespace > NAMESPACE.change;
    if (!isInOrder || compareBytes(this.#lastKey, key) >= 0) throw refuse(OUT_OF_ORDER);
    this.#lastKey = key;
    this.#counts.set(namespace, (this.#counts.get(namespace) ?? 0) + 1);
    checkedBody(location, key, value);
    if (TABLE_NAMESPACES.includes(namespace)) this.#sums.put(key, value);
    else if (snapshotMetaKeys().some((each) => equalBytes(each, key))) this.#addMeta(key, value);
    else throw refuse(`unexpected record in namespace ${namespace}`);
    return undefined;
  }

  /** Runs the checks of the end marker. `counts` is what the source reports having sent. */
  end(counts: RecordCounts): void {
    this.#counts.set(NAMESPACE.change, this.#changeCount);
    for (const namespace of new Set([...counts.keys(), ...this.#counts.keys()])) {
      const found = this.#counts.get(namespace) ?? 0;
      const expected = counts.get(namespace) ?? 0;
      if (found === expected) continue;
      throw this.#origin.refuse(
        `namespace ${namespace} has ${found} records instead of ${expected}`,
      );
    }
    this.#changes().end(this.#applied.revision);
  }

  /** Compares the tables with `applied`, and the state hash too if the keys' share is known. */
  checkSums(keysHash: Hash128 | undefined): void {
    const mismatch = this.#sums.mismatch(this.#applied, keysHash);
    if (mismatch !== undefined) throw this.#origin.refuse(mismatch);
  }

  #addChange({ bytes, keyAt, keyEnd, valueAt, valueEnd }: StreamRecord): ChangeCursor {
    const { location, refuse } = this.#origin;
    const change = this.#change;
    const { main: lastMain, sub: lastSub } = change;
    const { main, sub } = change.checkAt(location, bytes, keyAt, keyEnd, bytes, valueAt, valueEnd);
    if (change.kind === 'deleteRange') throw refuse('unexpected range delete');
    if (main < lastMain || (main === lastMain && sub <= lastSub)) throw refuse(OUT_OF_ORDER);
    this.#changeCount += 1;
    if (main > cutOf(this.start)) this.#changes().add(change);
    return change;
  }

  #addMeta(key: Uint8Array, value: Uint8Array): void {
    for (const name of ['compactDone', 'baseRevision'] as const) {
      if (!equalBytes(key, META_KEYS[name])) continue;
      this.start[name] = decodeMetaCounter(this.#origin.location, key, value);
    }
  }

  #changes(): ChangeSequence {
    return (this.#sequence ??= new ChangeSequence(this.#origin.location, cutOf(this.start) + 1));
  }
}
