/**
 * Verifies a snapshot stream of layouts 1 to 4. It has today's framing, and the old records in key
 * order, with every sweep finished. The reader must not trust them before the final check.
 */
import { compareBytes, copyBytes, EMPTY_BYTES, equalBytes } from '../../base/encoding/bytes';
import type { EngineEntry } from '../engine';
import type { Revision } from '../kv';
import {
  checkedBody,
  decodeMetaCounter,
  FIRST_REVISION,
  META_KEYS,
  NAMESPACE,
  SCHEMA_VERSION,
  TABLE_NAMESPACES,
  type StoredChange,
} from '../mvcc';
import {
  asSnapshotDamage,
  decodeSnapshotHeader,
  snapshotDamage,
  SnapshotStreamParser,
  type SnapshotHeader,
} from '../state';
import { OLD_NAMESPACE } from './records';
import { Translator } from './translator';

const LOCATION = 'a snapshot';
const { current, revisionLog, history, leaseKey } = OLD_NAMESPACE;
const NAMESPACES = new Set([
  NAMESPACE.meta,
  current,
  revisionLog,
  history,
  leaseKey,
  ...TABLE_NAMESPACES,
]);

/** Whether a stream of records is from 0.9.0 or older. Throws for a corrupt or unknown header. */
export function isLegacySnapshot(header: Uint8Array): boolean {
  return decodeSnapshotHeader(LOCATION, header).schema < SCHEMA_VERSION;
}

/** Checks one old snapshot, once. */
export class LegacySnapshotCheck {
  /** The header that the records must match. */
  readonly header: SnapshotHeader;
  readonly #parser = new SnapshotStreamParser();
  readonly #counts = new Map<number, number>();
  #translator: Translator | undefined;
  #lastKey: Uint8Array = EMPTY_BYTES;
  #baseRevision = FIRST_REVISION;
  #isPositionRight = false;

  /** Throws `STORE_CORRUPT` for a corrupt header, and `STORE_INVALID` for another format. */
  constructor(header: Uint8Array) {
    this.header = decodeSnapshotHeader(LOCATION, header);
  }

  /** The offset of the last record read, in bytes after the header. */
  get offset(): number {
    return this.#parser.offset;
  }

  /** How many keys there were so far. */
  get keys(): number {
    return this.#translator?.keys ?? 0;
  }

  /** The translator needs the meta records, which come first. */
  get translator(): Translator {
    const { applied } = this.header;
    return (this.#translator ??= new Translator({
      location: LOCATION,
      applied,
      // The sender may have dropped the values of the compacted deletes.
      compactDone: applied.compactRevision,
      baseRevision: this.#baseRevision,
      sweeps: [],
      refuse: snapshotDamage,
    }));
  }

  /** Checks the records that this piece completes. Pieces may be split anywhere. */
  look(piece: Uint8Array, onRecord?: (entry: EngineEntry, change?: StoredChange) => void): void {
    // What the consumer throws says nothing about the snapshot.
    const consumer = { isRunning: false };
    try {
      this.#parser.take(piece, ({ key, value }) => {
        const change = this.#add({ key, value });
        consumer.isRunning = true;
        onRecord?.({ key, value }, change);
        consumer.isRunning = false;
      });
    } catch (error) {
      throw consumer.isRunning ? error : asSnapshotDamage(error);
    }
    if (this.#parser.counts !== undefined) this.#checkCounts(this.#parser.counts);
  }

  /** Runs the final checks after the last piece. */
  finish(): void {
    if (this.#parser.counts === undefined) throw snapshotDamage('unexpected end of data');
    if (!this.#isPositionRight) {
      throw snapshotDamage('the applied position does not match the header');
    }
    this.translator.finish();
  }

  #add(entry: EngineEntry): StoredChange | undefined {
    const { key, value } = entry;
    const namespace = key[0] as number;
    if (!NAMESPACES.has(namespace)) {
      throw snapshotDamage(`unexpected record in namespace ${namespace}`);
    }
    if (compareBytes(this.#lastKey, key) >= 0) throw snapshotDamage('records are not in key order');
    this.#lastKey = copyBytes(key);
    this.#counts.set(namespace, (this.#counts.get(namespace) ?? 0) + 1);
    if (namespace !== NAMESPACE.meta) return this.translator.add(entry);
    checkedBody(LOCATION, key, value);
    if (equalBytes(key, META_KEYS.applied)) {
      this.#isPositionRight = equalBytes(value, this.header.appliedValue);
    } else if (equalBytes(key, META_KEYS.baseRevision)) {
      this.#baseRevision = decodeMetaCounter(LOCATION, key, value) as Revision;
    }
    return undefined;
  }

  #checkCounts(sent: ReadonlyMap<number, number>): void {
    for (const namespace of new Set([...sent.keys(), ...this.#counts.keys()])) {
      const count = this.#counts.get(namespace) ?? 0;
      const expected = sent.get(namespace) ?? 0;
      if (count === expected) continue;
      throw snapshotDamage(`namespace ${namespace} has ${count} records instead of ${expected}`);
    }
  }
}
