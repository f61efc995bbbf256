/** A lister that already shows the scheduler's updates in flight (k8s: AssumeCache). */
import {
  keyOf,
  settleAll,
  type Client,
  type Lister,
  type StoredObject,
} from '../../apiserver/controllers';

/** Overlays a lister with pending updates, so that no two decisions take one free volume. */
export class AssumedObjects<T extends StoredObject> {
  readonly #client: Client;
  readonly #lister: Lister<T>;
  readonly #assumed = new Map<string, T>();

  constructor(client: Client, lister: Lister<T>) {
    this.#client = client;
    this.#lister = lister;
  }

  get(key: string): T | undefined {
    return this.#assumed.get(key) ?? this.#lister.get(key);
  }

  all(): T[] {
    return this.#lister.all().map((object) => this.#assumed.get(keyOf(object)) ?? object);
  }

  /** Shows the objects at once, until the lister has them or their update has failed. */
  update(objects: readonly T[]): Promise<void> {
    return settleAll(objects.map((object) => this.#update(object)));
  }

  async #update(object: T): Promise<void> {
    this.#assumed.set(keyOf(object), object);
    try {
      await this.#client.update(this.#lister.kind, object);
    } finally {
      this.#assumed.delete(keyOf(object));
    }
  }
}
