/**
 * Turns stored objects into those of one served version. Each revision is converted once for as
 * long as the cache keeps it, watchers share a webhook call, and many objects go into one call.
 * An object that needs no change is returned itself and takes no space in the cache.
 */
import { AT_ONCE, type Flow, type Work } from '../../base/async/scheduler';
import { type Eventual } from '../../base/async/eventual';
import { assert } from '../../base/assert';
import { whenAborted } from '../../base/async/abortable';
import { childSignal } from '../../base/async/child-signal';
import { inParallel } from '../../base/async/in-parallel';
import type { KubernetesObject } from '../machinery/object';
import {
  attributesOf,
  jsonLengthOf,
  objectAtRevision,
  type ObjectAttributes,
  type SelectionPredicate,
  type StoredObject,
} from '../storage';
import type { StorageConversion } from './conversion';
import type { CachePartition } from './conversion-cache';

/**
 * A batch ends once it has this size. Its response is parsed without a pause, which takes a few ms.
 * It must also stay below the 1 MiB that many HTTP servers accept.
 */
export const BATCH_BYTES = 64 * 1024;
const CONCURRENT_BATCHES = 4;

/** An object to convert. */
export interface Source {
  readonly stored: StoredObject;
  /** Identifies its content. Undefined for the result of a dry run, which is not cached. */
  readonly key: string | undefined;
  /** The webhook is asked even if the cache has a result, which it then replaces. */
  readonly isFresh?: boolean;
}

/**
 * A DELETED event carries the previous content under the new revision, which is the revision of
 * other content if the object only left a selection. `fresh` is current, and converted again.
 */
export type SourceState = 'current' | 'fresh' | 'deleted' | 'dryRun';

/** Pairs a stored object with the key under which its conversion is cached. */
export function sourceOf(stored: StoredObject, state: SourceState = 'current'): Source {
  if (state === 'fresh') return { ...sourceOf(stored), isFresh: true };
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
    sources: Iterable<Source>,
    signal?: AbortSignal,
    flow: Flow = AT_ONCE,
  ): Promise<readonly StoredObject[]> {
    const results: StoredObject[] = [];
    const batches = await flow.run(this.#readKnown(sources, results), signal);
    await inParallel(batches, CONCURRENT_BATCHES, (batch) =>
      this.#readBatch(batch, results, { signal, flow }),
    );
    return results;
  }

  /**
   * Converts objects for watchers, which all get an event at once: waits for calls that already
   * cover the objects. Other requests do not, because only a call of their own frees their
   * in-flight seat.
   */
  async readShared(
    sources: readonly Source[],
    signal: AbortSignal,
    flow?: Flow,
  ): Promise<readonly StoredObject[]> {
    // Such a call may fail for its own reasons, so its result is only taken from the cache.
    const calls = new Set(sources.flatMap(({ key = '' }) => this.#inFlight.get(key) ?? []));
    if (calls.size > 0) await settledOrAborted(calls, signal);
    const missing = sources.filter((source) => this.#cached(source) === undefined);
    return this.#covering(missing, this.readAll(sources, signal, flow));
  }

  /** Lets watchers find a call that converts these objects. */
  async #covering<T>(sources: readonly Source[], call: Promise<T>): Promise<T> {
    const keys = sources.flatMap(({ key }) => key ?? []);
    for (const key of keys) this.#inFlight.set(key, call);
    try {
      return await call;
    } finally {
      for (const key of keys) this.#inFlight.delete(key);
    }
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

  /** Adds a result for each source. Those in the batches that it returns are still unconverted. */
  *#readKnown(sources: Iterable<Source>, results: StoredObject[]): Work<readonly Batch[]> {
    const isIdle = this.conversion.isIdle?.() === true;
    const isLocal = this.conversion.webhook === undefined;
    const batches: Missing[][] = [];
    let bytes = Infinity;
    for (const source of sources) {
      const { stored } = source;
      const known = isIdle ? stored : isLocal ? this.#readLocally(source) : this.#cached(source);
      const index = results.push(known ?? stored) - 1;
      if (known === undefined) {
        if (bytes >= BATCH_BYTES) {
          batches.push([]);
          bytes = 0;
        }
        batches.at(-1)?.push({ source, index });
        bytes += jsonLengthOf(stored);
      }
      yield;
    }
    return batches;
  }

  async #readBatch(batch: Batch, results: StoredObject[], caller: Caller): Promise<void> {
    const unconverted = new Map<Missing, KubernetesObject>();
    const prepare = (missing: Missing): void => {
      const { source, index } = missing;
      const cached = this.#cached(source);
      if (cached !== undefined) {
        results[index] = cached;
        return;
      }
      const object = this.conversion.fromStorage(source.stored.object);
      if (object.apiVersion !== this.conversion.apiVersion) unconverted.set(missing, object);
      else results[index] = this.#keepLocal(source, object);
    };
    await caller.flow.each(batch, prepare, caller.signal);
    if (unconverted.size === 0) return;
    const sources = Array.from(unconverted.keys(), ({ source }) => source);
    await this.#covering(sources, this.#callWebhook(unconverted, results, caller));
  }

  async #callWebhook(
    objects: ReadonlyMap<Missing, KubernetesObject>,
    results: StoredObject[],
    { signal, flow }: Caller,
  ): Promise<void> {
    const converted = await this.conversion.webhook?.convert([...objects.values()], signal, flow);
    await flow.each([...objects.keys()].entries(), ([place, { source, index }]) => {
      const object = converted?.[place];
      assert(object !== undefined, 'a conversion returns every object', { place });
      results[index] = this.#keep(source, object);
    });
  }

  #cached({ stored, key, isFresh }: Source): StoredObject | undefined {
    if (this.#unchanged.has(stored)) return stored;
    if (isFresh === true && this.conversion.webhook !== undefined) return undefined;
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

/** An object that is not in the cache, and its place among the results. */
interface Missing {
  readonly source: Source;
  readonly index: number;
}

type Batch = readonly Missing[];

interface Caller {
  readonly signal: AbortSignal | undefined;
  readonly flow: Flow;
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
