/**
 * Streams the state from an engine snapshot while applies continue. Every record's checksum is
 * verified on the way, so corruption at the source does not spread.
 */
import { assert } from '../../../base/assert';
import type { Hash128 } from '../../../base/encoding/hash128';
import type { EngineEntry, EngineIterator, EngineSnapshot, KvEngine } from '../../engine';
import { storeError } from '../../errors';
import {
  checkedBody,
  NAMESPACE,
  snapshotParts,
  type AppliedRecord,
  type SnapshotPart,
} from '../../mvcc';
import type { ReadView } from '../read/read-view';
import { readExportMeta } from './export-meta';
import { encodeEnd, encodeRecords } from './snapshot-format';

/**
 * Records per fetch: about one piece. Entries held during a long pause between pieces move to the
 * old generation, and stay in memory until a full garbage collection.
 */
const ENTRIES_PER_FETCH = 200;

/** `whole` is for members of the cluster. A `backup` lacks the client sessions. */
export type ExportContent = 'whole' | 'backup';

/** A single-use stream of one state. */
export class StateExport {
  readonly applied: AppliedRecord;
  /** What the receiver needs before the first piece. */
  readonly header: Uint8Array;
  readonly #engine: KvEngine;
  readonly #view: ReadView;
  readonly #onClosed: () => void;
  readonly #parts: SnapshotPart[];
  readonly #counts = new Map<number, number>();
  #part: SnapshotPart | undefined;
  /**
   * One iterator covers a whole part, despite the memory it pins: LevelDB skips an unreadable
   * block, and reports that only when the iterator reaches its end.
   */
  #iterator: EngineIterator | undefined;
  /** Fetched, and not encoded yet. */
  #entries: readonly EngineEntry[];
  #at = 0;
  /** Encoded, and not handed out yet. */
  #encoded: Uint8Array = new Uint8Array(0);
  #isEndEncoded = false;
  #isReading = false;
  #isClosed = false;

  /**
   * Takes over `view`: it is released by `close`, which calls `onClosed`. Given the hash of the
   * session table, it leaves that table out.
   */
  constructor(engine: KvEngine, view: ReadView, onClosed: () => void, omittedSessions?: Hash128) {
    this.#engine = engine;
    this.#view = view;
    this.#onClosed = onClosed;
    const { applied, header, records } = readExportMeta(engine, view.snapshot, omittedSessions);
    this.applied = applied;
    this.header = header;
    this.#entries = records;
    this.#parts = snapshotParts().filter(
      ({ namespace }) => omittedSessions === undefined || namespace !== NAMESPACE.session,
    );
    this.#counts.set(NAMESPACE.meta, 0);
  }

  /** The next piece of at most `bytesMax`; undefined at the end. One call at a time. */
  async next(bytesMax: number): Promise<Uint8Array | undefined> {
    assert(!this.#isReading, 'a piece is asked for when the one before has come');
    assert(bytesMax > 0, 'a piece has at least a byte', { bytesMax });
    this.#isReading = true;
    try {
      this.#checkOpen();
      while (this.#encoded.length === 0 && !this.#isEndEncoded) await this.#encode(bytesMax);
      const piece = this.#encoded.subarray(0, bytesMax);
      this.#encoded = this.#encoded.subarray(piece.length);
      return piece.length === 0 ? undefined : piece;
    } finally {
      this.#isReading = false;
      if (this.#isClosed) await this.#release();
    }
  }

  /** Releases the engine snapshot. Idempotent, and safe during a read. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // Ignore a failure to close the iterator: closing the engine will close it.
    if (!this.#isReading) this.#release().catch(() => undefined);
  }

  async #release(): Promise<void> {
    const iterator = this.#iterator;
    this.#iterator = undefined;
    try {
      await iterator?.close();
    } finally {
      this.#view.release();
      this.#onClosed();
    }
  }

  #checkOpen(): void {
    if (!this.#isClosed) return;
    throw storeError('STORE_STOPPED', 'Snapshot export aborted: the state was closed or replaced');
  }

  /** Fills `encoded` with whole records of about `bytesMax`. */
  async #encode(bytesMax: number): Promise<void> {
    const records: EngineEntry[] = [];
    let bytes = 0;
    while (bytes < bytesMax) {
      if (this.#at === this.#entries.length && !(await this.#fetch())) break;
      const entry = this.#entries[this.#at++] as EngineEntry;
      const { key, value } = entry;
      checkedBody(this.#engine.location, key, value);
      const namespace = key[0] as number;
      this.#counts.set(namespace, (this.#counts.get(namespace) ?? 0) + 1);
      records.push(entry);
      bytes += key.length + value.length;
    }
    if (records.length > 0) {
      this.#encoded = encodeRecords(records);
    } else {
      this.#encoded = encodeEnd(this.#counts);
      this.#isEndEncoded = true;
    }
  }

  /** The next entries; false if there are no more. */
  async #fetch(): Promise<boolean> {
    for (;;) {
      this.#checkOpen();
      this.#iterator ??= this.#nextPart();
      if (this.#iterator === undefined) return false;
      this.#entries = await this.#iterator.next(ENTRIES_PER_FETCH);
      this.#at = 0;
      if (this.#entries.length > 0) return true;
      await this.#iterator.close();
      this.#iterator = undefined;
    }
  }

  #nextPart(): EngineIterator | undefined {
    this.#part = this.#parts.shift();
    if (this.#part === undefined) return undefined;
    const { namespace, bounds, isOptional } = this.#part;
    if (!isOptional) this.#counts.set(namespace, 0);
    const snapshot: EngineSnapshot = this.#view.snapshot;
    return this.#engine.iterate(bounds, { snapshot });
  }
}
