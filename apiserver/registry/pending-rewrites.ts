/**
 * Kubernetes stores some objects in a form that reading changes: without a default, or with an
 * empty field. The next update then writes other bytes, even if it changes nothing. keelson stores
 * the form that is read, so a server remembers those revisions to cause the same event.
 */
import { LRUCache } from '../../base/bundled/lru-cache';
import type { StoredObject } from '../storage';

/** An object that is forgotten only skips one idle write. */
const OBJECTS_MAX = 10_000;

/** The objects whose next update is stored, whether or not it changes them. */
export class PendingRewrites {
  #revisions: LRUCache<string, string> | undefined;

  add({ object, resourceVersion }: StoredObject): void {
    this.#revisions ??= new LRUCache({ max: OBJECTS_MAX });
    this.#revisions.set(object.metadata.uid ?? '', resourceVersion);
  }

  has({ object, resourceVersion }: StoredObject): boolean {
    return this.#revisions?.get(object.metadata.uid ?? '') === resourceVersion;
  }
}
