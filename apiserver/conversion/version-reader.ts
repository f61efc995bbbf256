/**
 * Turns stored objects into those of one served version. Each revision is converted once for as
 * long as the cache keeps it, watchers share a webhook call, and many objects go into one call.
 * An object that needs no change is returned itself and takes no space in the cache.
 */
import { type Eventual } from '../../base/async/eventual';
import { assert } from '../../base/assert';
import { whenAborted } from '../../base/async/abortable';
import { childSignal } from '../../base/async/child-signal';
import { inParallel } from '../../base/async/in-parallel';
import type { KubernetesObject } from '../machinery/object';
import {
  attributesOf,
  objectAtRevision,
  type ObjectAttributes,
  type SelectionPredicate,
  type StoredObject,
} from '../storage';
import type { StorageConversion } from './conversion';
import type { CachePartition } from './conversion-cache';

/** A batch ends once it has this size, well below the 1 MiB that many HTTP servers accept. */
export const BATCH_BYTES = 256 * 1024;
const CONCURRENT_BATCHES = 4;

/** An object to convert. */
export interface Source {
  readonly stored: StoredObject;
  /** Identifies its content. Undefined for the result of a dry run, which is not cached. */
  readonly key: string | undefined;
}

/**
 * A DELETED event carries the previous content under the new revision, which is the revision of
 * other content if the object only left a selection.
 */
export type SourceState = 'current' | 'deleted' | 'dryRun';

/** An object as a source. */
export function sourceOf(stored: StoredObject, state: SourceState = 'current'): Source {
  const key = state === 'dryRun' ? undefined : `${state}/${stored.resourceVersion}/${stored.path}`;
  return { stored, key };
}

/** The objects of one version, under one state of the resource's schema. */
export class VersionReader {
  readonly conversion: StorageConversion;
  readonly #cache: CachePartition;
  readonly #unchanged = new WeakSet<StoredObject>();
  readonly #attributes = new WeakMap<StoredObject, ObjectAttributes>();
  /** The webhook calls in flight, by the keys of their objects. */
  readonly #inFlight = new Map<string, Promise<unknown>>();

  constructor(conversion: StorageConversion, cache: CachePartition) {
    this.conversion = conversion;
    this.#cache = cache;
  }

  /** Converts one object. */
  read(stored: StoredObject, state: SourceState, signal?: AbortSignal): Eventual<StoredObject> {
    if (this.conversion.isIdle?.() === true) return stored;
    const source = sourceOf(stored, state);
    if (this.conversion.webhook === undefined) return this.#readLocally(source);
    return this.readAll([source], signal).then(([object]) => {
      assert(object !== undefined, 'each source has a result', { key: source.key });
      return object;
    });
  }

  /** Converts objects, in order. */
  async readAll(
    sources: readonly Source[],
    signal?: AbortSignal,
  ): Promise<readonly StoredObject[]> {
    if (this.conversion.isIdle?.() === true) return sources.map(({ stored }) => stored);
    if (this.conversion.webhook === undefined)
      return sources.map((each) => this.#readLocally(each));
    const results: Results = new Map();
    const missing = this.#takeCached(sources, results);
    await inParallel(batchesOf(missing), CONCURRENT_BATCHES, (batch) =>
      this.#readBatch(batch, results, signal),
    );
    return sources.map((source) => {
      const result = results.get(source);
      assert(result !== undefined, 'each source has a result', { key: source.key });
      return result;
    });
  }

  /**
   * The same for watchers, which all get an event at once: waits for calls that already cover the
   * objects. Other requests do not, because only a call of their own frees their in-flight seat.
   */
  async readShared(
    sources: readonly Source[],
    signal: AbortSignal,
  ): Promise<readonly StoredObject[]> {
    // Such a call may fail for its own reasons, so its result is only taken from the cache.
    const calls = new Set(sources.flatMap(({ key = '' }) => this.#inFlight.get(key) ?? []));
    if (calls.size > 0) await settledOrAborted(calls, signal);
    return this.readAll(sources, signal);
  }

  /** Converts an object of a resource without a webhook. */
  #readLocally(source: Source): StoredObject {
    return (
      this.#cached(source) ??
      this.#keepLocal(source, this.conversion.fromStorage(source.stored.object))
    );
  }

  /** Whether a converted object is selected. It is parsed the first time only. */
  matches(converted: StoredObject, predicate: SelectionPredicate): boolean {
    let attributes = this.#attributes.get(converted);
    if (attributes === undefined) {
      attributes = attributesOf(converted.object, this.conversion.webhook?.selectable ?? []);
      this.#attributes.set(converted, attributes);
    }
    return predicate.matchesAttributes(attributes);
  }

  async #readBatch(
    batch: readonly Source[],
    results: Results,
    signal?: AbortSignal,
  ): Promise<void> {
    const unconverted = new Map<Source, KubernetesObject>();
    for (const source of this.#takeCached(batch, results)) {
      const object = this.conversion.fromStorage(source.stored.object);
      if (object.apiVersion !== this.conversion.apiVersion) unconverted.set(source, object);
      else results.set(source, this.#keepLocal(source, object));
    }
    if (unconverted.size === 0) return;
    const keys = [...unconverted.keys()].flatMap(({ key }) => key ?? []);
    const call = this.#callWebhook(unconverted, results, signal);
    for (const key of keys) this.#inFlight.set(key, call);
    try {
      await call;
    } finally {
      for (const key of keys) this.#inFlight.delete(key);
    }
  }

  async #callWebhook(
    objects: ReadonlyMap<Source, KubernetesObject>,
    results: Results,
    signal?: AbortSignal,
  ): Promise<void> {
    const converted = await this.conversion.webhook?.convert([...objects.values()], signal);
    for (const [index, source] of [...objects.keys()].entries()) {
      const object = converted?.[index];
      assert(object !== undefined, 'a conversion returns every object', { index });
      results.set(source, this.#keep(source, object));
    }
  }

  /** Adds what is cached to `results`, and returns the other sources. */
  #takeCached(sources: readonly Source[], results: Results): readonly Source[] {
    const missing: Source[] = [];
    for (const source of sources) {
      const cached = this.#cached(source);
      if (cached === undefined) missing.push(source);
      else results.set(source, cached);
    }
    return missing;
  }

  #cached({ stored, key }: Source): StoredObject | undefined {
    if (this.#unchanged.has(stored)) return stored;
    return key === undefined ? undefined : this.#cache.get(key);
  }

  #keep({ stored, key }: Source, object: KubernetesObject): StoredObject {
    const encoded = objectAtRevision(object, stored, this.conversion.format);
    if (key !== undefined) this.#cache.set(key, encoded);
    return encoded;
  }

  /** Keeps a result of `fromStorage`. */
  #keepLocal(source: Source, object: KubernetesObject): StoredObject {
    if (object !== source.stored.object) return this.#keep(source, object);
    this.#unchanged.add(source.stored);
    return source.stored;
  }
}

type Results = Map<Source, StoredObject>;

function* batchesOf(sources: readonly Source[]): Generator<readonly Source[]> {
  let batch: Source[] = [];
  let bytes = 0;
  for (const source of sources) {
    batch.push(source);
    bytes += source.stored.json.length;
    if (bytes < BATCH_BYTES) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

async function settledOrAborted(
  calls: Iterable<Promise<unknown>>,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  const child = childSignal(signal);
  await Promise.race([Promise.allSettled(calls), whenAborted(child.signal)]);
  child.end();
}
