/** Reads a snapshot stream of layouts 1 to 4 into a state, or into a stream, of today's layout. */
import type { KvEngine } from '../engine';
import { SCHEMA_VERSION } from '../mvcc';
import {
  checkOrigin,
  decodeSnapshotHeader,
  putOwnRecords,
  StateImport,
  StateStore,
  type OpenedIndex,
  type SnapshotHeader,
  type StateImportOptions,
} from '../state';
import { isLegacySnapshot, LegacySnapshotCheck } from './snapshot-check';
import { StateWriter } from './state-writer';

const PIECE_BYTES = 1024 * 1024;

/** Receives a stream of records into an empty engine. See `StateImport`. */
export interface RecordsImport extends Pick<StateImport, 'header' | 'write' | 'idle'> {
  /** An old stream is not in the order of revisions, so it builds no index. */
  finish(): Promise<OpenedIndex | undefined>;
}

/** A stream of today's format, which can be read many times. */
export interface UpgradedSnapshot {
  readonly header: Uint8Array;
  readonly pieces: () => AsyncIterable<Uint8Array>;
}

/** The import for a stream of any release. Throws as the constructor of `StateImport` does. */
export function importRecords(options: StateImportOptions): RecordsImport {
  return isLegacySnapshot(options.header) ? new LegacyImport(options) : new StateImport(options);
}

/**
 * Verifies an old stream, and converts it in the empty engine `scratch`. The result can be read
 * until the caller closes that engine.
 */
export async function upgradeSnapshot(
  old: {
    readonly header: Uint8Array;
    readonly pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  },
  scratch: KvEngine,
): Promise<UpgradedSnapshot> {
  const { clusterId } = decodeSnapshotHeader('a snapshot', old.header);
  const sink = new LegacyImport({ engine: scratch, clusterId, header: old.header });
  try {
    for await (const piece of old.pieces) await sink.write(piece);
    await sink.finish();
  } finally {
    await sink.idle();
  }
  const state = await StateStore.open({ engine: scratch, clusterId });
  const first = state.export('backup');
  const { header } = await first.meta().finally(() => first.close());
  return { header, pieces: () => piecesOf(state) };
}

async function* piecesOf(state: StateStore): AsyncGenerator<Uint8Array> {
  const source = state.export('backup');
  try {
    for (;;) {
      const piece = await source.next(PIECE_BYTES);
      if (piece === undefined) return;
      yield piece;
    }
  } finally {
    source.close();
  }
}

class LegacyImport implements RecordsImport {
  readonly header: SnapshotHeader;
  readonly #check: LegacySnapshotCheck;
  readonly #writer: StateWriter;

  constructor({ engine, clusterId, header, tuning }: StateImportOptions) {
    this.#check = new LegacySnapshotCheck(header);
    this.header = this.#check.header;
    checkOrigin({ ...this.header, schema: SCHEMA_VERSION }, clusterId);
    this.#writer = new StateWriter(engine, tuning);
  }

  async write(piece: Uint8Array): Promise<void> {
    for (const entry of this.#check.take(piece)) this.#writer.add(entry, entry.change);
    await this.#writer.bulk.startWrite();
  }

  idle(): Promise<void> {
    return this.#writer.bulk.idle();
  }

  async finish(): Promise<undefined> {
    this.#check.finish();
    await this.#writer.finish(this.#check.translator, this.header.clusterId, putOwnRecords);
  }
}
