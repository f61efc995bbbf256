/**
 * One resource in memory: the current objects, the recent changes, and the revision up to which
 * both are complete. The reflector writes to it; watchers and lists read it. Reads and writes are
 * synchronous, so between two batches a reader sees one consistent state of the store.
 */
import type { Work } from '../../base/async/scheduler';
import { assert } from '../../base/assert';
import { Condition } from '../../base/async/condition';
import type { Clock } from '../../base/ports/clock';
import type { KeyValue, Revision, WatchEvent as KvEvent } from '../../store/index';
import { isApiError, type ApiError } from '../machinery/status';
import {
  resourceLabels,
  isDecryptFailure,
  isInScope,
  SharedParts,
  tryDecodePair,
  type EncodedObject,
  type KvResource,
  type ListRequest,
} from '../storage/index';
import { CacheEntry, FieldSchema } from './cache-entry';
import { ChangeEvent } from './change-event';
import { ExactTerms } from './exact-terms';
import type { CacherLimits } from './limits';
import { selectPast } from './past-view';
import type { Found, Selection } from './store-snapshot';
import { WatchHistory } from './watch-history';
import { WatchStore } from './watch-store';

/** Why a watch gets 410 after the store has gone back (S98). */
export const HISTORY_LOST = 'The store has lost the history of this resourceVersion.';

/** A pair that cannot be read, with the failure that its readers get (K81). */
interface Undecodable {
  readonly pair: KeyValue;
  readonly error: ApiError;
}

/** The storage key of a value that cannot be decoded, and why. */
export interface DecodeFailure {
  readonly key: string;
  readonly reason: string;
  /** Whether the encryption configuration is what cannot read it. */
  readonly needsKey: boolean;
}

/** The result of a batch: changes for the watchers, and undecodable values that came or went. */
export interface Processed {
  readonly events: readonly ChangeEvent[];
  readonly failures: readonly Failure[];
}

interface Failure {
  readonly path: string;
  readonly error: ApiError;
}

/** Objects, history and revision of one resource. */
export class WatchCache {
  readonly terms: ExactTerms;
  readonly #resource: KvResource;
  readonly #clock: Clock;
  readonly #limits: CacherLimits;
  readonly #schema: FieldSchema;
  readonly #store: WatchStore;
  readonly #shared = new SharedParts();
  readonly #history: WatchHistory;
  readonly #undecodable = new Map<string, Undecodable>();
  readonly #advanced = new Condition();
  #revision = 0 as Revision;
  /** The highest revision that a list has replaced. */
  #replacedRevision = 0;

  constructor(options: {
    readonly resource: KvResource;
    readonly clock: Clock;
    readonly limits: CacherLimits;
  }) {
    this.#resource = options.resource;
    this.#clock = options.clock;
    this.#limits = options.limits;
    this.#schema = new FieldSchema(options.resource.selectable);
    this.#store = new WatchStore(options.resource);
    this.terms = new ExactTerms(options.resource);
    this.#history = new WatchHistory(options.limits, this.#revision, this.terms);
  }

  /** Every change up to here is in the objects and in the history. */
  get revision(): Revision {
    return this.#revision;
  }

  get size(): number {
    return this.#store.size;
  }

  get history(): Pick<
    WatchHistory,
    'arrivalAfter' | 'capacity' | 'oldestDeliverable' | 'prepend' | 'since' | 'size'
  > {
    return this.#history;
  }

  /** What cannot be decoded, for the server's health (K81). A missing key comes first. */
  problem(): string | undefined {
    let first: string | undefined;
    for (const { error } of this.#undecodable.values()) {
      if (isDecryptFailure(error.message)) return error.message;
      first ??= error.message;
    }
    return first;
  }

  undecodable(): readonly DecodeFailure[] {
    return [...this.#undecodable].map(([path, { error }]) => ({
      key: this.#resource.keys.nameOf(path),
      reason: (error.cause instanceof Error ? error.cause : error).message,
      needsKey: isDecryptFailure(error.message),
    }));
  }

  /** Whether an undecodable value can now be decoded, because its encryption key is back. */
  hasBecomeDecodable(): boolean {
    return [...this.#undecodable.values()].some(
      ({ pair }) => this.#decode(pair) instanceof CacheEntry,
    );
  }

  /** False if the path's value was undecodable when it arrived. */
  isDecodable(path: string): boolean {
    return !this.#undecodable.has(path);
  }

  /** Returns an object. Throws a 500 if it is undecodable (K81). */
  get(path: string): CacheEntry | undefined {
    const failure = this.#undecodable.get(path);
    if (failure !== undefined) throw failure.error;
    return this.#store.get(path);
  }

  /** Selects from the decodable objects at this call. Ask {@link omittedFrom} for the others. */
  select(selection: Selection): Work<Found> {
    return this.#store.select(selection);
  }

  /** An object as a first guess for a write; undefined also for an undecodable one. */
  guess(path: string): EncodedObject | undefined {
    return this.#store.get(path)?.object;
  }

  /** Selects objects at a past revision; undefined if the history cannot reconstruct it (K22). */
  selectPast(selection: Selection, revision: Revision): Work<Found> | undefined {
    const then = this.#history.undo(revision, this.#limits.exactUndoEventsMax);
    return then && selectPast(this.#store.snapshot(), then, selection);
  }

  /** Empties the cache before a list whose pages come through {@link addListed}. */
  beginReplace(): void {
    this.#store.clear();
    this.#undecodable.clear();
  }

  /** Adds one key-value pair from a list. */
  addListed(pair: KeyValue): void {
    const decoded = this.#decode(pair);
    if (decoded instanceof CacheEntry) this.#store.set(decoded);
    else this.#undecodable.set(this.#resource.keys.pathOf(pair.key), { pair, error: decoded });
  }

  /** Removes what {@link addListed} added for a path. */
  removeListed(path: string): void {
    this.#store.delete(path);
    this.#undecodable.delete(path);
  }

  /** Whether the cache had reached `revision` before the store went back, and has not since. */
  isLost(revision: Revision): boolean {
    return revision > this.#revision && revision <= this.#replacedRevision;
  }

  /** Completes a list. History starts after its revision, which is lower if the store went back. */
  endReplace(revision: Revision): void {
    this.#replacedRevision = Math.max(this.#replacedRevision, this.#revision);
    this.#history.forget(revision);
    this.#advance(revision);
  }

  /** Applies the events of one or more whole revisions. The caller dispatches the result. */
  process(events: readonly KvEvent[]): Processed {
    const changes: ChangeEvent[] = [];
    const failures: Failure[] = [];
    for (const event of events) {
      const { modRevision } = event.keyValue;
      assert(modRevision > this.#revision, 'a watch delivers each revision once', {
        modRevision,
        revision: this.#revision,
      });
      const change = this.#change(event, failures);
      if (change === undefined) continue;
      this.#history.append(change);
      changes.push(change);
    }
    return { events: changes, failures };
  }

  /** Records that dispatch has begun for everything up to `revision`, and wakes its waiters. */
  advance(revision: Revision): void {
    if (revision > this.#revision) this.#advance(revision);
  }

  /** Forgets the history, for tests of clients' 410 handling (K14). */
  forgetHistory(): void {
    this.#history.forget(this.#revision);
  }

  /** Whether the cache reached `revision` within `timeoutMs` of the injected clock (K8). */
  async waitUntilFresh(
    revision: Revision,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<boolean> {
    const isFresh = (): boolean => this.#revision >= revision;
    if (signal?.aborted === true && !isFresh()) return false;
    const startMs = this.#clock.monotonicMs();
    await this.#advanced.until(isFresh, signal, { clock: this.#clock, ms: timeoutMs });
    const { metrics, resource } = this.#resource;
    const seconds = (this.#clock.monotonicMs() - startMs) / 1000;
    metrics?.freshnessWaits.observe(resourceLabels(resource), seconds);
    return isFresh();
  }

  #advance(revision: Revision): void {
    this.#revision = revision;
    this.#advanced.notify();
  }

  #change(event: KvEvent, failures: Failure[]): ChangeEvent | undefined {
    const { keyValue } = event;
    const path = this.#resource.keys.pathOf(keyValue.key);
    const revision = keyValue.modRevision;
    const before = this.#undecodable.get(path);
    this.#undecodable.delete(path);
    if (before !== undefined && event.kind === 'delete') {
      this.#skip(revision, { path, error: before.error }, failures);
      return undefined;
    }
    let current: CacheEntry | undefined;
    if (event.kind === 'put') {
      const decoded = this.#decode(keyValue);
      if (!(decoded instanceof CacheEntry)) {
        this.#undecodable.set(path, { pair: keyValue, error: decoded });
        this.#store.delete(path);
        this.#skip(revision, { path, error: decoded }, failures);
        return undefined;
      }
      current = decoded;
    }
    const previous = current === undefined ? this.#store.delete(path) : this.#store.set(current);
    if (current === undefined && previous === undefined) return undefined;
    return new ChangeEvent({ path, revision, current, previous, atMs: this.#clock.monotonicMs() });
  }

  /** No event can tell of this change, so no watch may resume from before it. */
  #skip(revision: Revision, failure: Failure, failures: Failure[]): void {
    this.#history.forget(revision);
    failures.push(failure);
  }

  /**
   * Decodes a past state without a warning, whose advice (delete the key) would hit the present.
   */
  decodePast(pair: KeyValue): CacheEntry | ApiError {
    return this.#decode(pair, { ...this.#resource, warnings: undefined });
  }

  #decode(pair: KeyValue, resource = this.#resource): CacheEntry | ApiError {
    const decoded = tryDecodePair(resource, pair, this.#shared);
    if (isApiError(decoded)) return decoded;
    return new CacheEntry(decoded.encoded, decoded.parsed, this.#schema);
  }

  /** The undecodable paths in a read's scope. Throws a 500 unless it may omit them (K81). */
  omittedFrom(request: Pick<ListRequest, 'scope' | 'omitsUndecodable'>): readonly string[] {
    const omitted: string[] = [];
    for (const [path, { error }] of this.#undecodable) {
      if (!isInScope(path, request.scope)) continue;
      if (request.omitsUndecodable !== true) throw error;
      omitted.push(path);
    }
    return omitted;
  }
}
