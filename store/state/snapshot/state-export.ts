/**
 * Streams the state from an engine snapshot while applies continue. Every record's checksum is
 * verified on the way, so corruption at the source does not spread.
 */
import { assert } from '../../../base/assert';
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import type { EngineEntry, EngineIterator, KvEngine } from '../../engine';
import { storeError } from '../../errors';
import {
  checkedBody,
  FIRST_REVISION,
  NAMESPACE,
  snapshotParts,
  type SnapshotPart,
} from '../../mvcc';
import type { ReadView } from '../read/read-view';
import { SweptView } from '../sweep/swept-view';
import { readExportMeta, type ExportLayout, type ExportMeta } from './export-meta';
import { encodedBytes, encodeEnd, encodeRecords } from './snapshot-format';
import { isBelow, withoutPauses } from './without-compacted';

/** `whole` is for members of the cluster. A `backup` lacks the sessions and compacted history. */
export type ExportContent = 'whole' | 'backup';

/** Skipping a record costs as much as this many bytes. */
const SKIPPED_RECORD_BYTES = 256;

/** A single-use stream of one state. One call at a time. */
export class StateExport {
  readonly view: ReadView;
  /** About how long the whole stream is; 0 until that can be told. It improves as it is read. */
  estimatedBytes = 0;
  readonly #engine: KvEngine;
  readonly #layout: ExportLayout;
  readonly #onClosed: () => void;
  readonly #swept: SweptView;
  /**
   * One iterator covers each part, since LevelDB reports an unreadable block only at its end. They
   * are made before the view is iterator-backed, when finding a first record would block the event
   * loop.
   */
  readonly #parts: readonly (readonly [SnapshotPart, EngineIterator])[];
  readonly #stream: AsyncGenerator<Uint8Array, undefined>;
  readonly #skipsCompacted: boolean;
  #meta: ExportMeta | undefined;
  /** Encoded, and not handed out yet. */
  #encoded: Uint8Array = new Uint8Array(0);
  #pieceBytes = 0;
  #streamedBytes = 0;
  #estimatedAtBytes = 0;
  #isReading = false;
  #isClosed = false;
  #cause = '';

  /** Takes over `view`: it is released by `close`, which calls `onClosed`. */
  constructor(engine: KvEngine, view: ReadView, layout: ExportLayout, onClosed: () => void) {
    this.view = view;
    this.#engine = engine;
    this.#layout = layout;
    this.#onClosed = onClosed;
    const { snapshot } = view;
    this.#parts = snapshotParts().map((part) => [part, engine.iterate(part.bounds, { snapshot })]);
    this.#skipsCompacted = 'omittedSessions' in layout && view.compactRevision > FIRST_REVISION;
    this.#stream = this.#skipsCompacted ? withoutPauses(this.#encode()) : this.#encode();
    this.#swept = new SweptView(engine, view, () => this.#checkOpen());
  }

  /** What the receiver needs before the first piece. It reads the records of pending sweeps. */
  meta(): Promise<ExportMeta> {
    return this.#read(() => this.#readMeta());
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

  /** Releases the engine snapshot. Idempotent, and safe during a read. A failed read does it. */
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
    await Promise.allSettled(this.#parts.map(([, iterator]) => iterator.close()));
    this.view.release();
    this.#onClosed();
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    throw storeError('STORE_STOPPED', `Snapshot export aborted: ${this.#cause}`);
  }

  async #readMeta(): Promise<ExportMeta> {
    this.#meta ??= await readExportMeta(this.#engine, this.view, this.#swept, this.#layout);
    return this.#meta;
  }

  /**
   * The state's size on disk says little, since it is compressed and includes garbage. So this
   * extrapolates from the share of it that lies before `nextKey`.
   */
  async #estimate(nextKey: Uint8Array): Promise<void> {
    const bytes = (this.#estimatedAtBytes = this.#streamedBytes);
    const before = await this.#engine.sizeBytes({ start: EMPTY_BYTES, end: nextKey });
    const after = await this.#engine.sizeBytes({ start: nextKey });
    if (before > 0) this.estimatedBytes = Math.round(bytes * (1 + after / before));
  }

  /** As many whole records at a time as fit into a piece, and then the end marker. */
  async *#encode(): AsyncGenerator<Uint8Array, undefined> {
    const records: EngineEntry[] = [...(await this.#readMeta()).records];
    const counts = new Map<number, number>([[NAMESPACE.meta, records.length]]);
    let bytes = records.reduce((sum, record) => sum + encodedBytes(record), 0);
    let skipped = 0;
    const { location } = this.#engine;
    const { exportEstimateBytes, exportSkippedBytes } = this.view.tuning;
    for (const [part, iterator] of this.#parts) {
      if (part.namespace === NAMESPACE.session && 'omittedSessions' in this.#layout) continue;
      this.#checkOpen();
      let count = 0;
      for await (const chunk of this.#swept.records(part.namespace, iterator, this.#pieceBytes)) {
        for (const entry of chunk) {
          checkedBody(location, entry.key, entry.value);
          const size = encodedBytes(entry);
          if (this.#skipsCompacted && isBelow(this.view.compactRevision, location, entry)) {
            skipped += size + SKIPPED_RECORD_BYTES;
            continue;
          }
          count += 1;
          if (bytes + size > this.#pieceBytes) {
            this.#streamedBytes += bytes;
            const isDue = this.#streamedBytes - this.#estimatedAtBytes >= exportEstimateBytes;
            if (isDue) await this.#estimate(entry.key);
            yield encodeRecords(records.splice(0));
            bytes = 0;
          }
          records.push(entry);
          bytes += size;
        }
        if (skipped < exportSkippedBytes) continue;
        mark('backup skipped much history');
        // Without a record, this is the empty piece that `withoutPauses` replaces.
        yield encodeRecords(records.splice(0));
        this.#streamedBytes += bytes;
        bytes = 0;
        skipped = 0;
      }
      if (count > 0 || !part.isOptional) counts.set(part.namespace, count);
    }
    if (records.length > 0) yield encodeRecords(records);
    yield encodeEnd(counts);
  }
}
