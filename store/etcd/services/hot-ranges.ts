/**
 * Keeps the encoded pairs of large ranges that clients read repeatedly (S56). Reading one again
 * would allocate, verify and encode every record.
 *
 * A range is kept once two reads have found it unchanged. A watch guards it from then on: an event
 * evicts it, and it is served only as of a progress notification, which follows all events up to
 * its revision (S34). That also covers a snapshot installation.
 */
import { bytesId } from '../../../base/encoding/bytes';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { KeyRange, Revision, WatchBatch } from '../../kv';
import type { WatchHandle, WatchSource } from '../../wire';
import type { RangeOperation } from './kv-requests';
import { readRange, type RangeAnswer, type RangeSource } from './range-reading';

/** The bounds of the cache. */
export const HOT_RANGE_LIMITS = {
  /** Smaller ranges are cheap to read. One of this size has been encoded while it was read. */
  bytesMin: 256 * 1024,
  /** The limit on all cached ranges together. */
  bytesMax: 12 * 1024 * 1024,
  unusedMs: 5_000,
  /** Ranges that were read once. */
  candidatesMax: 32,
} as const;

interface Entry {
  readonly answer: RangeAnswer;
  readonly bytes: number;
  watch: WatchHandle | undefined;
  /** The last revision at which the range is known to be unchanged. */
  validAt: Revision;
  cancelExpiry: Cancel | undefined;
}

/** The hot ranges of one member. */
export class HotRanges {
  readonly #store: WatchSource;
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  /** A fingerprint of each candidate's last result, the oldest first. */
  readonly #candidates = new Map<string, string>();
  #bytes = 0;

  constructor(store: WatchSource, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Like {@link readRange}. */
  read(source: RangeSource, wanted: RangeOperation, serializable: boolean): Promise<RangeAnswer> {
    const { range, revision, countOnly, selection } = wanted;
    const isKept = !('key' in range) && revision === 0 && !countOnly && selection === undefined;
    return isKept
      ? this.#read(source, { ...wanted, range }, serializable)
      : readRange(source, wanted, serializable);
  }

  async #read(
    source: RangeSource,
    wanted: RangeOperation & { readonly range: KeyRange },
    serializable: boolean,
  ): Promise<RangeAnswer> {
    const { range, limit, keysOnly } = wanted;
    const bounds = [bytesId(range.start), range.end && bytesId(range.end)];
    const id = JSON.stringify([...bounds, limit, keysOnly]);
    const isHot = this.#entries.has(id);
    if (isHot) {
      if (!serializable) await source.catchUp();
      await source.store.requireReading(range);
      const kept = this.#lookUp(id, source.memory);
      if (kept !== undefined) return kept;
    }
    // After catching up, a local read is linearizable.
    return this.#offer(id, range, await readRange(source, wanted, serializable || isHot));
  }

  #lookUp(id: string, memory: RangeSource['memory']): RangeAnswer | undefined {
    const entry = this.#entries.get(id);
    if (entry === undefined || !memory.makeRoom(entry.bytes)) return undefined;
    const revision = this.#store.localRevision();
    // A watch that is up to date reports its progress within the call.
    entry.watch?.progressAt(revision);
    if (entry.validAt !== revision) return undefined;
    this.#expireLater(id, entry);
    return { ...entry.answer, revision };
  }

  /** Caches the result if it qualifies, and returns the one to send. */
  #offer(id: string, range: KeyRange, found: RangeAnswer): RangeAnswer {
    const { bytesMin, bytesMax } = HOT_RANGE_LIMITS;
    const { encoded, count } = found;
    if (encoded === undefined) return found;
    const { bytes, newestRevision } = encoded;
    if (bytes < bytesMin || this.#bytes + bytes > bytesMax) return found;
    if (this.#entries.has(id) || !this.#isRepeated(id, `${count} ${newestRevision}`)) return found;
    const answer = { ...found, encoded: { ...encoded, pairs: encoded.pairs.shared() } };
    const validAt = found.revision;
    const entry: Entry = { answer, bytes, validAt, watch: undefined, cancelExpiry: undefined };
    this.#entries.set(id, entry);
    this.#bytes += bytes;
    this.#expireLater(id, entry);
    const offer = (batch: WatchBatch): boolean => {
      if (batch.kind === 'progress') entry.validAt = batch.revision;
      else this.#evict(id, entry);
      return true;
    };
    const sink = { takesParts: true, offer, end: () => this.#evict(id, entry) };
    entry.watch = this.#store.openWatch(range, (validAt + 1) as Revision, sink, {
      noPrevious: true,
    });
    return answer;
  }

  /** Only a heuristic, which keeps ranges that change all the time from being admitted. */
  #isRepeated(id: string, fingerprint: string): boolean {
    const isRepeated = this.#candidates.get(id) === fingerprint;
    this.#candidates.delete(id);
    this.#candidates.set(id, fingerprint);
    const [oldest = id] = this.#candidates.keys();
    if (this.#candidates.size > HOT_RANGE_LIMITS.candidatesMax) this.#candidates.delete(oldest);
    return isRepeated;
  }

  #expireLater(id: string, entry: Entry): void {
    entry.cancelExpiry?.();
    entry.cancelExpiry = this.#clock.after(HOT_RANGE_LIMITS.unusedMs, () => this.#evict(id, entry));
  }

  #evict(id: string, entry: Entry): void {
    if (this.#entries.get(id) !== entry) return;
    this.#entries.delete(id);
    this.#bytes -= entry.bytes;
    entry.cancelExpiry?.();
    // A sink must not call back into the store.
    this.#clock.after(0, () => entry.watch?.close());
  }
}
