/**
 * Receives a snapshot into an empty engine. It verifies every record, and finally that they match
 * the header. The engine is not in use yet, and after a failure its owner discards it.
 */
import { assert } from '../../../base/assert';
import { bytesId, copyBytes } from '../../../base/encoding/bytes';
import type { KvEngine } from '../../engine';
import { storeError } from '../../errors';
import {
  beginJournal,
  NAMESPACE,
  putApplied,
  putFlushed,
  putInstalled,
  RecordWriter,
  SCHEMA_VERSION,
  type AppliedRecord,
  type KeyIndex,
  type RecordSink,
} from '../../mvcc';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import type { OpenedIndex } from '../open-index';
import { BulkWriter } from './bulk-writer';
import { writeFirstIndex } from './first-index';
import { SnapshotCheck } from './snapshot-check';
import type { SnapshotHeader } from './snapshot-format';

/** The target engine and the header of a snapshot to receive. */
export interface StateImportOptions {
  /** Must be empty and otherwise unused. */
  readonly engine: KvEngine;
  readonly clusterId: string;
  /** From the source's {@link StateExport}. */
  readonly header: Uint8Array;
  readonly tuning?: StoreTuning | undefined;
}

/** Verifies and writes a snapshot, piece by piece. */
export class StateImport {
  /** The decoded header. */
  readonly header: SnapshotHeader;
  #check: SnapshotCheck | undefined;
  readonly #writer: BulkWriter;
  readonly #tuning: StoreTuning;
  /** Meta records are written last, so that an incomplete state cannot be opened. */
  readonly #meta = new Map<string, { readonly key: Uint8Array; readonly value: Uint8Array }>();

  /** Throws `STORE_INVALID` for another cluster or layout, `STORE_CORRUPT` for a bad header. */
  constructor({ engine, clusterId, header, tuning = DEFAULT_TUNING }: StateImportOptions) {
    this.#check = new SnapshotCheck(header, { buildsIndex: true, tuning });
    this.header = this.#check.header;
    checkOrigin(this.header, clusterId);
    this.#writer = new BulkWriter(engine, tuning);
    this.#tuning = tuning;
  }

  /** Verifies a piece, and begins to write it. Pieces may be split anywhere. One at a time. */
  async write(piece: Uint8Array): Promise<void> {
    assert(this.#check !== undefined, 'no piece follows the end');
    this.#check.look(piece, ({ key, value }) => {
      if (key[0] === NAMESPACE.meta) {
        this.#meta.set(bytesId(key), { key: copyBytes(key), value: copyBytes(value) });
      } else this.#writer.put(key, value);
    });
    await this.#writer.startWrite();
  }

  /** Resolves when the engine may be discarded. */
  idle(): Promise<void> {
    return this.#writer.idle();
  }

  /**
   * Runs the final checks and makes the state durable. The engine can then be opened, with the
   * index that this returns: the memory budget fits the old and the new one, but not a third.
   */
  async finish(): Promise<OpenedIndex> {
    const check = this.#check;
    assert(check !== undefined, 'an import ends once');
    this.#check = undefined;
    check.finish();
    const { applied } = this.header;
    const { index, start } = check;
    const position = { ...start, revision: applied.revision };
    const built = await writeFirstIndex(this.#writer, index as KeyIndex, position, this.#tuning);
    await this.#writer.finish((batch) => {
      for (const { key, value } of this.#meta.values()) batch.put(key, value);
      putOwnRecords(batch, applied);
    });
    return built;
  }
}

/** Throws `STORE_INVALID` for a snapshot of another cluster, or in an unknown layout. */
export function checkOrigin(found: SnapshotHeader, clusterId: string): void {
  if (found.clusterId === clusterId && found.schema === SCHEMA_VERSION) return;
  throw storeError(
    'STORE_INVALID',
    `Snapshot mismatch: expected cluster ${clusterId} with layout ${SCHEMA_VERSION}, ` +
      `got cluster ${found.clusterId} with layout ${found.schema}`,
  );
}

/** Writes the records that describe the engine of a received state. */
export function putOwnRecords(batch: RecordSink, applied: AppliedRecord): void {
  const writer = new RecordWriter();
  // The journal is specific to each engine, so its link differs from the source's.
  const own = { ...applied, link: beginJournal(writer, batch, applied) };
  putApplied(writer, batch, own);
  putFlushed(writer, batch, own);
  putInstalled(writer, batch, own);
}
