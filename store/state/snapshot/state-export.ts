/**
 * Streams the state at one revision while applies continue. Every record's checksum is verified on
 * the way, and a missing one is noticed, so corruption at the source does not spread.
 */
import { assert } from '../../../base/assert';
import type { Hash128 } from '../../../base/encoding/hash128';
import { mark } from '../../../base/mark';
import { chunksOf, type EngineIterator } from '../../engine';
import { storeError } from '../../errors';
import { checkedBody, corrupt, cutOf } from '../../mvcc';
import { FIRST_REVISION, TableSums, type ChangeCursor } from '../../mvcc';
import { scanChanges, scanVisible, withoutCache, type ScanSource } from '../read/change-scan';
import type { ReadView } from '../read/read-view';
import type { ExportMeta } from './export-meta';
import { PieceWriter } from './piece-writer';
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
  readonly tables: EngineIterator;
  readonly meta: ExportMeta;
  /** The keys' share of the state hash. */
  readonly keysHash: Hash128;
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
  readonly #pieces = new PieceWriter();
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
      this.#pieces.pieceBytes = bytesMax;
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
    await this.#options.tables.close().catch(() => undefined);
    this.view.release();
    this.#options.onClosed();
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    throw storeError('STORE_STOPPED', `Snapshot export aborted: ${this.#cause}`);
  }

  /** As many whole records at a time as fit into a piece, and then the end marker. */
  async *#encode(): AsyncGenerator<Uint8Array, undefined> {
    const { meta } = this.#options;
    const source = withoutCache(this.#options.source);
    const { pinnedRevision, baseRevision, revision, tuning } = this.view;
    const pieces = this.#pieces;
    for (const record of meta.records) pieces.add(record);
    const cut = cutOf({ compactDone: pinnedRevision, baseRevision });
    let skippedBytes = 0;
    const skipped = (bytes: number): void => {
      skippedBytes += bytes + SKIPPED_RECORD_BYTES;
    };
    const take = (record: ChangeCursor): true => pieces.addChange(record);
    const later = { main: cut + 1, sub: 0, through: revision, isByKey: true };
    const scans = [scanVisible(source, cut, take, skipped), scanChanges(source, later, take)];
    for (const scan of [this.#tables(), ...scans]) {
      for await (const _step of scan) {
        this.#checkOpen();
        yield* pieces.takeFull();
        if (skippedBytes < tuning.exportSkippedBytes) continue;
        mark('backup skipped much history');
        // Without a record, this is the empty piece that `withoutPauses` replaces.
        yield pieces.takeRest();
        skippedBytes = 0;
      }
    }
    yield* pieces.finish();
  }

  async *#tables(): AsyncGenerator<void> {
    const { source, tables, meta } = this.#options;
    const { engine } = source;
    const sums = new TableSums();
    for await (const chunk of chunksOf(tables)) {
      for (const record of chunk) {
        checkedBody(engine.location, record.key, record.value);
        sums.put(record.key, record.value);
        this.#pieces.add(record);
      }
      yield;
    }
    const mismatch = sums.mismatch(meta.applied, this.#options.keysHash);
    if (mismatch !== undefined) throw corrupt(engine.location, mismatch);
  }
}
