/**
 * Receives a state as another member's files (S74). The engine set verifies their blocks. This
 * runs the checks of a start, and replaces the records that describe the sender's engine. The
 * records' own checks are left to `received-check.ts`.
 */
import { equalBytes } from '../../../base/encoding/bytes';
import {
  chunksOf,
  FileStreamParser,
  type EngineSet,
  type IncomingFiles,
  type KvEngine,
} from '../../engine';
import {
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  putMetaCounter,
  RecordWriter,
  snapshotMetaKeys,
} from '../../mvcc';
import { DEFAULT_TUNING } from '../../tuning';
import { checkState } from '../open';
import type { OpenedIndex } from '../open-index';
import { BulkWriter } from './bulk-writer';
import { asSnapshotDamage, snapshotDamage, type FilesHeader } from './snapshot-format';
import { checkOrigin, putOwnRecords } from './state-import';

/** Verifies and writes a state's files, piece by piece. One call at a time. */
export class FileImport {
  readonly header: FilesHeader;
  readonly #engines: EngineSet;
  readonly #incoming: IncomingFiles;
  readonly #parser: FileStreamParser;
  #engine: KvEngine | undefined;

  /** Throws `STORE_INVALID` for another cluster or layout, and fails without room for the files. */
  static async begin(
    engines: EngineSet,
    clusterId: string,
    header: FilesHeader,
  ): Promise<FileImport> {
    checkOrigin(header, clusterId);
    return new FileImport(engines, header, await engines.receiveFiles(header.bytes));
  }

  private constructor(engines: EngineSet, header: FilesHeader, incoming: IncomingFiles) {
    this.header = header;
    this.#engines = engines;
    this.#incoming = incoming;
    this.#parser = new FileStreamParser(header.bytes);
  }

  /** Pieces may be split anywhere. */
  async write(piece: Uint8Array): Promise<void> {
    try {
      for (const { file, offset, bytes } of this.#parser.take(piece)) {
        await this.#incoming.write(file, offset, bytes);
      }
    } catch (error) {
      throw asSnapshotDamage(error);
    }
  }

  /** Resolves with a durable engine that a state can be opened on, and with its index. */
  async finish(tuning = DEFAULT_TUNING): Promise<{ engine: KvEngine; built: OpenedIndex }> {
    if (!this.#parser.isAtEnd) throw snapshotDamage('unexpected end of data');
    const engine = await this.#incoming.open().catch((error: unknown) => {
      throw asSnapshotDamage(error);
    });
    this.#engine = engine;
    const { applied, appliedValue, clusterId } = this.header;
    const found = engine.getSync(META_KEYS.applied);
    if (found === undefined || !equalBytes(found, appliedValue)) {
      throw snapshotDamage('the applied position does not match the header');
    }
    // This also rejects a state that its member had marked as corrupt.
    const built = await checkState(engine, clusterId, tuning);
    const bulk = new BulkWriter(engine);
    await removeForeignRecords(engine, bulk);
    await bulk.finish((batch) => {
      putOwnRecords(batch, applied);
      putMetaCounter(new RecordWriter(), batch, META_KEYS.unchecked, applied.index);
    });
    return { engine, built };
  }

  /** Removes all that was received. No other call may be running. */
  discard(): Promise<void> {
    return this.#engine ? this.#engines.discard(this.#engine) : this.#incoming.discard();
  }
}

/**
 * Removes the journal, and each meta record that a stream would not have, known or not. `index`
 * stays, since the files hold its parts.
 */
async function removeForeignRecords(engine: KvEngine, bulk: BulkWriter): Promise<void> {
  const kept = [...snapshotMetaKeys(), META_KEYS.index];
  for (const namespace of [NAMESPACE.meta, NAMESPACE.journal]) {
    const iterator = engine.iterate(namespaceBounds(namespace));
    for await (const chunk of chunksOf(iterator)) {
      for (const { key } of chunk) if (!kept.some((own) => equalBytes(own, key))) bulk.delete(key);
      await bulk.write();
    }
  }
}
