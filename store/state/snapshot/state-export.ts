/**
 * Streams the state at one revision while applies continue. Every record's checksum is verified on
 * the way, and a missing one is noticed, so corruption at the source does not spread.
 */
import { assert } from '../../../base/assert';
import type { Hash128 } from '../../../base/encoding/hash128';
import { mark } from '../../../base/mark';
import { chunksOf, type EngineEntry } from '../../engine';
import { storeError } from '../../errors';
import { checkedBody, corrupt, cutOf, encodeChange, NAMESPACE, namespaceBounds } from '../../mvcc';
import { FIRST_REVISION, RecordWriter, TABLE_NAMESPACES, TableSums } from '../../mvcc';
import { scanChanges, scanVisible, type ScanSource } from '../read/change-scan';
import type { ReadView } from '../read/read-view';
import type { ExportMeta } from './export-meta';
import { encodedBytes, encodeEnd, encodeRecords } from './snapshot-format';
import type { HeldTables } from './table-snapshots';
import { withoutPauses } from './without-pauses';

/**
 * `whole` is for members of the cluster, and a `backup` lacks the sessions. Only `retained`, for a
 * scrub, has compacted history.
 */
export type ExportContent = 'whole' | 'backup' | 'retained';

/** What an export reads. It takes over `view` and `tables`. */
export interface StateExportOptions {
  readonly source: ScanSource;
  readonly view: ReadView;
  readonly tables: HeldTables;
  readonly meta: ExportMeta;
  /** The keys' share of the state hash. */
  readonly keysHash: Hash128;
  readonly content: ExportContent;
  readonly onClosed: () => void;
}

/** Skipping a record costs as much as this many bytes. */
const SKIPPED_RECORD_BYTES = 256;

/** A single-use stream of one state. One call at a time. */
export class StateExport {
  readonly view: ReadView;
  /** About how long the whole stream is. */
  estimatedBytes = 0;
  readonly #options: StateExportOptions;
  readonly #stream: AsyncGenerator<Uint8Array, undefined>;
  /** Encoded, and not handed out yet. */
  #encoded: Uint8Array = new Uint8Array(0);
  #pieceBytes = 0;
  #skippedBytes = 0;
  #isReading = false;
  #isClosed = false;
  #cause = '';

  constructor(options: StateExportOptions) {
    this.view = options.view;
    this.#options = options;
    const maySkip = this.view.pinnedRevision > FIRST_REVISION;
    this.#stream = maySkip ? withoutPauses(this.#encode()) : this.#encode();
  }

  /** What the receiver needs before the first piece. */
  meta(): Promise<ExportMeta> {
    return this.#read(() => Promise.resolve(this.#options.meta));
  }

  /** The next piece of at most `bytesMax`; undefined at the end. */
  next(bytesMax: number): Promise<Uint8Array | undefined> {
    assert(bytesMax > 0, 'a piece has at least a byte', { bytesMax });
    return this.#read(async () => {
      this.#pieceBytes = bytesMax;
      const encoded = this.#encoded.length > 0 ? this.#encoded : (await this.#stream.next()).value;
      if (encoded === undefined) return undefined;
      this.#encoded = encoded.subarray(bytesMax);
      return encoded.subarray(0, bytesMax);
    });
  }

  /** Releases the view. Idempotent, and safe during a read. A failed read does it. */
  close(cause = 'the state was closed or replaced'): void {
    if (this.#isClosed) return;
    this.#cause = cause;
    this.#isClosed = true;
    if (!this.#isReading) void this.#release();
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    assert(!this.#isReading, 'a piece is asked for when the one before has come');
    this.#checkOpen();
    this.#isReading = true;
    try {
      return await read();
    } catch (error) {
      this.close();
      throw error;
    } finally {
      this.#isReading = false;
      if (this.#isClosed) await this.#release();
    }
  }

  async #release(): Promise<void> {
    // Ignore a failure to close an iterator: closing the engine will close it.
    await this.#stream.return(undefined).catch(() => undefined);
    this.#options.tables.release();
    this.view.release();
    this.#options.onClosed();
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    throw storeError('STORE_STOPPED', `Snapshot export aborted: ${this.#cause}`);
  }

  /** As many whole records at a time as fit into a piece, and then the end marker. */
  async *#encode(): AsyncGenerator<Uint8Array, undefined> {
    const counts = new Map<number, number>();
    const records: EngineEntry[] = [];
    let bytes = 0;
    for await (const chunk of this.#records()) {
      this.#checkOpen();
      for (const record of chunk) {
        const size = encodedBytes(record);
        if (bytes + size > this.#pieceBytes && records.length > 0) {
          yield encodeRecords(records.splice(0));
          bytes = 0;
        }
        const namespace = record.key[0] as number;
        counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
        records.push(record);
        bytes += size;
      }
      if (this.#skippedBytes < this.view.tuning.exportSkippedBytes) continue;
      mark('backup skipped much history');
      // Without a record, this is the empty piece that `withoutPauses` replaces.
      yield encodeRecords(records.splice(0));
      bytes = 0;
      this.#skippedBytes = 0;
    }
    if (records.length > 0) yield encodeRecords(records);
    yield encodeEnd(counts);
  }

  async *#records(): AsyncGenerator<readonly EngineEntry[]> {
    const { source, meta } = this.#options;
    const { pinnedRevision, baseRevision, revision } = this.view;
    yield meta.records;
    yield* this.#tables();
    const cut = cutOf({ compactDone: pinnedRevision, baseRevision });
    const skipped = (bytes: number): void => {
      this.#skippedBytes += bytes + SKIPPED_RECORD_BYTES;
    };
    const later = scanChanges(source, { main: cut + 1, sub: 0, through: revision });
    const writer = new RecordWriter();
    for (const scan of [scanVisible(source, cut, skipped), later]) {
      for await (const chunk of scan) {
        yield chunk.map(({ change, record }) => record ?? encodeChange(writer, change));
      }
    }
  }

  async *#tables(): AsyncGenerator<readonly EngineEntry[]> {
    const { source, tables, meta, content } = this.#options;
    const { engine } = source;
    const { start } = namespaceBounds(TABLE_NAMESPACES[0] as number);
    const sessions = namespaceBounds(NAMESPACE.session);
    const end = content === 'backup' ? sessions.start : sessions.end;
    const sums = new TableSums();
    const iterator = engine.iterate({ start, end }, { snapshot: tables.snapshot });
    for await (const chunk of chunksOf(iterator)) {
      for (const { key, value } of chunk) {
        checkedBody(engine.location, key, value);
        sums.put(key, value);
      }
      yield chunk;
    }
    tables.release();
    const mismatch = sums.mismatch(meta.applied, this.#options.keysHash);
    if (mismatch !== undefined) throw corrupt(engine.location, mismatch);
  }
}
