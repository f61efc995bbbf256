/** The cached objects of one kind, with their indexes (k8s: Indexer). */
import { textAt } from '../../machinery/fields';
import type { Kind, StoredObject } from './kinds';
import { controllerOf } from './objects';

/** Reads the cache. Objects are shared between controllers and have no `managedFields`. */
export interface Lister<T extends StoredObject> {
  readonly kind: Kind<T>;
  readonly size: number;
  get(key: string): T | undefined;
  all(): T[];
  /** Much cheaper than computing the keys of `all`. */
  keys(): string[];
  inNamespace(namespace: string | undefined): T[];
  /** The objects whose controller has this uid. */
  ownedBy(uid: string): T[];
  /** The objects of a namespace that have no controller. */
  orphansIn(namespace: string | undefined): T[];
  /** The objects with this `spec.nodeName`. The empty name gives those that are not scheduled. */
  onNode(nodeName: string): T[];
  /**
   * Returns the lookup function of an index. All controllers share one index per name. Call it
   * while creating the controller: on a filled cache, it indexes all objects without a pause.
   */
  index(name: string, valuesOf: (object: T) => Iterable<string>): (value: string) => T[];
}

interface Index<T> {
  readonly valuesOf: (object: T) => Iterable<string>;
  /** Objects by value, then by key. */
  readonly entries: Map<string, Map<string, T>>;
}

/** A lister, and the writes that its informer makes. */
export class ObjectCache<T extends StoredObject> implements Lister<T> {
  readonly kind: Kind<T>;
  readonly #objects = new Map<string, T>();
  readonly #indexes = new Map<string, Index<T>>();
  readonly #byNamespace = this.index('.namespace', ({ metadata }) => [metadata.namespace ?? '']);
  readonly #byController = this.index('.controller', controllerValues);
  readonly #byNode = this.index('.node', (object: StoredObject) => [
    textAt(object, 'spec', 'nodeName'),
  ]);

  constructor(kind: Kind<T>) {
    this.kind = kind;
  }

  get size(): number {
    return this.#objects.size;
  }

  get(key: string): T | undefined {
    return this.#objects.get(key);
  }

  all(): T[] {
    return [...this.#objects.values()];
  }

  keys(): string[] {
    return [...this.#objects.keys()];
  }

  inNamespace(namespace: string | undefined): T[] {
    return this.#byNamespace(namespace ?? '');
  }

  ownedBy(uid: string): T[] {
    return this.#byController(uid);
  }

  orphansIn(namespace: string | undefined): T[] {
    return this.#byController(`none/${namespace ?? ''}`);
  }

  onNode(nodeName: string): T[] {
    return this.#byNode(nodeName);
  }

  index(name: string, valuesOf: (object: T) => Iterable<string>): (value: string) => T[] {
    const index = this.#indexes.get(name) ?? this.#build(name, valuesOf);
    return (value) => [...(index.entries.get(value)?.values() ?? [])];
  }

  /** Stores an object, or removes the key's. */
  set(key: string, object: T | undefined): void {
    const previous = this.#objects.get(key);
    if (object === undefined) this.#objects.delete(key);
    else this.#objects.set(key, object);
    for (const index of this.#indexes.values()) {
      // An object can have a value for each of thousands of labels.
      const values = new Set(object === undefined ? [] : index.valuesOf(object));
      // An object keeps its position under a value that it still has.
      for (const value of previous === undefined ? [] : index.valuesOf(previous)) {
        if (!values.has(value)) remove(index, value, key);
      }
      if (object !== undefined) for (const value of values) insert(index, value, key, object);
    }
  }

  #build(name: string, valuesOf: Index<T>['valuesOf']): Index<T> {
    const index: Index<T> = { valuesOf, entries: new Map() };
    this.#indexes.set(name, index);
    for (const [key, object] of this.#objects) {
      for (const value of valuesOf(object)) insert(index, value, key, object);
    }
    return index;
  }
}

function controllerValues(object: StoredObject): readonly string[] {
  return [controllerOf(object)?.uid ?? `none/${object.metadata.namespace ?? ''}`];
}

function insert<T>({ entries }: Index<T>, value: string, key: string, object: T): void {
  entries.getOrInsertComputed(value, () => new Map()).set(key, object);
}

function remove<T>({ entries }: Index<T>, value: string, key: string): void {
  const objects = entries.get(value);
  objects?.delete(key);
  if (objects?.size === 0) entries.delete(value);
}
