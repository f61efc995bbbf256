/**
 * A view's records as its pending sweeps will leave them (S9). They are derived from the deleted
 * records, which the view still has. Exports and history hashes therefore never wait for a sweep,
 * and are the same however far it has come.
 */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { Hash128 } from '../../../base/encoding/hash128';
import { mark } from '../../../base/mark';
import { mergeChunks } from '../../engine';
import type { Chunks, EngineEntry, EngineIterator, KvEngine } from '../../engine';
import { isInRange, overlapping } from '../../key-range';
import type { KeyRange, Revision } from '../../kv';
import { decodeCurrent, decodeRevisionLog, historyBounds, historyKey } from '../../mvcc';
import { NAMESPACE, putLogCrc, putSweptChange, putSweptVersion, RecordWriter } from '../../mvcc';
import { checkedBody, removeFromStateHash, revisionLogKey, revisionOfKey } from '../../mvcc';
import type { RecordSink, Sweep, SweptKey } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { liveAttachments } from '../apply/attached-keys';
import { iterateCurrent } from '../read/current-column';
import type { ReadView } from '../read/read-view';
import { LogCrcUpdater } from './log-crc-slice';

/** Reads one view. The caller releases it. */
export class SweptView {
  readonly #engine: KvEngine;
  readonly #view: ReadView;
  readonly #chunk: StoreTuning['exportChunk'];
  readonly #checkOpen: () => void;
  readonly #writer = new RecordWriter();
  /** The final log CRCs of the revisions whose stored ones are provisional. */
  readonly #logCrcs: number[] = [];

  /** `checkOpen` is called for each chunk, and throws to abort. */
  constructor(engine: KvEngine, view: ReadView, checkOpen: () => void) {
    this.#engine = engine;
    this.#view = view;
    this.#chunk = view.tuning.exportChunk;
    this.#checkOpen = checkOpen;
  }

  /**
   * The final log CRC of `revision`; undefined if the stored one is final. Also takes the records
   * that are deleted by then out of `stateHash`. Call it once.
   */
  async logCrcThrough(revision: Revision, stateHash?: Hash128): Promise<number | undefined> {
    const { staleCrcs } = this.#view.sweeps;
    if (staleCrcs === undefined || staleCrcs.main > revision) return undefined;
    mark('export derived from a pending sweep');
    const updater = await LogCrcUpdater.open(this.#engine, staleCrcs, this.#view.snapshot);
    const start = revisionLogKey(staleCrcs.main, staleCrcs.sub);
    const bounds = { start, end: revisionLogKey(revision + 1, 0) };
    const stored = this.#chunks(this.#engine.iterate(bounds, { snapshot: this.#view.snapshot }));
    for await (const chunk of mergeChunks([stored, this.#sweptChanges(revision, stateHash)])) {
      for (const entry of chunk)
        if (updater.add(entry)) this.#logCrcs.push(updater.position.logCrc);
    }
    updater.endBefore(revision + 1);
    return updater.position.logCrc;
  }

  /**
   * A namespace's records, given its stored ones. The log needs {@link logCrcThrough} first. A
   * reader that takes `pieceBytes` at a time gets chunks of at least that size.
   */
  async *records(
    namespace: number,
    iterator: EngineIterator,
    pieceBytes = 0,
  ): AsyncGenerator<readonly EngineEntry[]> {
    const engine = this.#engine;
    const { sweeps, snapshot, revision } = this.#view;
    const stored = this.#chunks(iterator, Math.max(pieceBytes, this.#chunk.bytes));
    if (sweeps.staleCrcs === undefined) yield* stored;
    else if (namespace === NAMESPACE.current) {
      yield* this.current({ start: EMPTY_BYTES, end: undefined });
    } else if (namespace === NAMESPACE.revisionLog) {
      const { main } = sweeps.staleCrcs;
      for await (const chunk of mergeChunks([stored, this.#sweptChanges(revision)])) {
        yield chunk.map((entry) => this.#withLogCrc(entry, main));
      }
    } else if (namespace === NAMESPACE.history) {
      const versions = sweeps.sweeps.map((sweep) => this.#sweptVersions(sweep));
      yield* mergeChunks([stored, ...versions]);
    } else if (namespace === NAMESPACE.leaseKey) {
      for await (const chunk of stored) {
        yield await liveAttachments(engine, sweeps, chunk, snapshot);
      }
    } else yield* stored;
  }

  /** The current records of a range. */
  current(range: KeyRange): Chunks {
    const { sweeps, snapshot } = this.#view;
    return this.#chunks(iterateCurrent(this.#engine, sweeps, range, { snapshot }));
  }

  /**
   * The history records of a range, from its first key's version at `startRevision` unless that is
   * 0. Their `supersededSub` is not reliable, since it counts from the start of a sweep.
   */
  async *history(range: KeyRange, startRevision: number): Chunks {
    const { sweeps, snapshot } = this.#view;
    const { start: first, end } = historyBounds(range);
    const start = startRevision === 0 ? first : historyKey(range.start, startRevision, 2 ** 32 - 1);
    const stored = this.#chunks(this.#engine.iterate({ start, end }, { snapshot }));
    const pending = sweeps.sweeps.map((sweep) => {
      const ranges = overlapping(sweep.ranges, range).map((part) => ({
        ...part,
        firstSub: 0,
        count: 0,
      }));
      return this.#sweptVersions(sweep, ranges);
    });
    for await (const chunk of mergeChunks([stored, ...pending])) {
      const rest = chunk.filter(({ key }) => Buffer.compare(key, start) >= 0);
      if (rest.length > 0) yield rest;
    }
  }

  async *#sweptChanges(through: Revision, stateHash?: Hash128): Chunks {
    for (const sweep of this.#view.sweeps.asOf(through).sweeps) {
      const ranges = sweep.ranges.toSorted((a, b) => a.firstSub - b.firstSub);
      yield* this.#derived(sweep, ranges, this.#chunk.bytes, (sink, swept) => {
        if (stateHash !== undefined) removeFromStateHash(stateHash, swept.previous);
        putSweptChange(this.#writer, sink, swept);
      });
    }
  }

  #sweptVersions(sweep: Sweep, ranges = sweep.ranges): Chunks {
    // The merge holds a chunk of every sweep.
    const bytes = Math.max(
      this.#chunk.bytes / this.#view.sweeps.sweeps.length,
      this.#chunk.bytesMin,
    );
    return this.#derived(sweep, ranges, bytes, (sink, swept) =>
      putSweptVersion(this.#writer, sink, swept, this.#view.compactRevision),
    );
  }

  /** What `put` writes for each record that a sweep has yet to remove from `ranges`. */
  async *#derived(
    sweep: Sweep,
    ranges: Sweep['ranges'],
    chunkBytes: number,
    put: (sink: RecordSink, swept: SweptKey) => void,
  ): Chunks {
    const engine = this.#engine;
    const { sweeps, snapshot } = this.#view;
    const before = sweeps.asOf((sweep.main - 1) as Revision);
    for (const range of ranges) {
      const [rest] = sweeps.unswept(sweep, range);
      if (rest === undefined) continue;
      const isBegun = sweep === sweeps.sweeps[0] && isInRange(sweeps.cursor.key, range);
      let sub = range.firstSub + (isBegun ? sweeps.cursor.done : 0);
      const iterator = iterateCurrent(engine, before, rest, { snapshot });
      for await (const chunk of this.#chunks(iterator, chunkBytes)) {
        yield rewritten(chunk, (sink, { key, value }) =>
          put(sink, { sweep, sub: sub++, previous: decodeCurrent(engine.location, key, value) }),
        );
      }
    }
  }

  #withLogCrc(entry: EngineEntry, firstMain: Revision): EngineEntry {
    checkedBody(this.#engine.location, entry.key, entry.value);
    const { main, sub } = revisionOfKey(entry.key);
    const logCrc = sub === 0 && main >= firstMain ? this.#logCrcs[main - firstMain] : undefined;
    if (logCrc === undefined) return entry;
    const record = decodeRevisionLog(this.#engine.location, entry.key, entry.value);
    return rewritten([entry], (sink) => putLogCrc(this.#writer, sink, record, logCrc))[0] ?? entry;
  }

  async *#chunks(iterator: EngineIterator, chunkBytes = this.#chunk.bytes): Chunks {
    try {
      for (let count = 1; ;) {
        const chunk = await iterator.next(count);
        this.#checkOpen();
        if (chunk.length === 0) return;
        const bytes = chunk.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
        count = Math.min(Math.ceil((chunk.length * chunkBytes) / bytes), this.#chunk.recordsMax);
        yield chunk;
      }
    } finally {
      await iterator.close();
    }
  }
}

/** The records that `write` makes of a chunk's entries. */
function rewritten(
  chunk: readonly EngineEntry[],
  write: (sink: RecordSink, entry: EngineEntry) => void,
): EngineEntry[] {
  const records: EngineEntry[] = [];
  const sink: RecordSink = {
    put: (key, value) => void records.push({ key, value }),
    delete: () => undefined,
  };
  for (const entry of chunk) write(sink, entry);
  return records;
}
