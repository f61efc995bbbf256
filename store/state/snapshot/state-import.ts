/**
 * Receives a state into an empty engine (spec: store 7): checks every record, and at the end that
 * all of them together are what the header says. Nothing here is visible to anybody; a failure is
 * final, and its owner throws the engine away.
 */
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
  isKnownSchema,
} from '../../mvcc';
import { BulkWriter } from './bulk-writer';
import { SnapshotCheck } from './snapshot-check';
import type { SnapshotHeader } from './snapshot-format';

/** How to receive. */
export interface StateImportOptions {
  /** An empty one, used by nobody else. */
  readonly engine: KvEngine;
  readonly clusterId: string;
  /** Of the source's {@link StateExport}. */
  readonly header: Uint8Array;
  /** At most half of the engine's write buffer (S4). */
  readonly flushBytes?: number | undefined;
}

/** Takes a state in, piece by piece. */
export class StateImport {
  readonly #check: SnapshotCheck;
  readonly #writer: BulkWriter;
  /** Meta records, held back: a state without them is none. */
  readonly #meta = new Map<string, { readonly key: Uint8Array; readonly value: Uint8Array }>();

  /** Refuses what this cluster or this version cannot take: `STORE_INVALID` or `STORE_CORRUPT`. */
  constructor({ engine, clusterId, header, flushBytes }: StateImportOptions) {
    this.#check = new SnapshotCheck(header);
    const found = this.#check.header;
    if (found.clusterId !== clusterId || !isKnownSchema(found.schema)) {
      throw storeError(
        'STORE_INVALID',
        `Snapshot mismatch: expected cluster ${clusterId} with layout 1 or 2, got ` +
          `cluster ${found.clusterId} with layout ${found.schema}`,
      );
    }
    this.#writer = new BulkWriter(engine, flushBytes);
  }

  /** What the finished state will say. */
  get header(): SnapshotHeader {
    return this.#check.header;
  }

  /** Takes the next piece, cut anywhere. One call at a time. */
  async write(piece: Uint8Array): Promise<void> {
    for (const { key, value } of this.#check.take(piece)) {
      if (key[0] === NAMESPACE.meta) {
        this.#meta.set(bytesId(key), { key: copyBytes(key), value: copyBytes(value) });
      } else if (this.#writer.put(key, value)) await this.#writer.write();
    }
  }

  /** All is there: checks the whole and makes it durable; then the engine opens as any other. */
  async finish(): Promise<void> {
    this.#check.finish();
    const { applied } = this.header;
    await this.#writer.finish((batch) => {
      const writer = new RecordWriter();
      for (const { key, value } of this.#meta.values()) batch.put(key, value);
      // The journal is of one engine, so its link is another one than the source's.
      const own = { ...applied, link: beginJournal(writer, batch, applied) };
      putApplied(writer, batch, own);
      putFlushed(writer, batch, own);
      putInstalled(writer, batch, own);
    });
  }
}
