/** Maps changes of cached objects to the keys that a controller must reconcile. */
import { sameJson } from '../../machinery/json';
import { keyIn, keyOf } from './keys';
import type { Kind, StoredObject } from './kinds';
import { selectorsIndex } from './label-indexes';
import type { Lister } from './lister';
import { controllerOf, selectorOf } from './objects';

/** The keys that a change of an object affects. */
export interface Watch {
  readonly kind: Kind;
  keysOf(previous: StoredObject | undefined, current: StoredObject | undefined): Iterable<string>;
}

/** Queues the keys that `keysOf` returns for a change. A state that does not exist is undefined. */
export function watchChanges<T extends StoredObject>(
  kind: Kind<T>,
  keysOf: (previous: T | undefined, current: T | undefined) => Iterable<string>,
): Watch {
  return { kind, keysOf };
}

/** Queues the keys that `keysOf` returns for the previous state and for the current one. */
export function watch<T extends StoredObject>(
  kind: Kind<T>,
  keysOf: (object: T) => Iterable<string>,
): Watch {
  return watchChanges(kind, (...states) =>
    states.flatMap((object) => (object === undefined ? [] : [...keysOf(object)])),
  );
}

/** Queues an object's controller, and the owners that could adopt an orphan. */
export function watchOwned(kind: Kind, owners: Lister<StoredObject>): Watch {
  const selecting = selectorsIndex(owners, selectorOf);
  const keysOfController = (object: StoredObject | undefined): readonly string[] => {
    const owner = object && controllerOf(object);
    if (owner?.kind !== owners.kind.kind) return [];
    return [keyIn(object?.metadata.namespace, owner.name)];
  };
  return watchChanges(kind, (previous, current) => {
    const keys = [...keysOfController(previous), ...keysOfController(current)];
    if (current === undefined || controllerOf(current) !== undefined) return keys;
    const { labels } = current.metadata;
    const wasOrphan = previous !== undefined && controllerOf(previous) === undefined;
    if (wasOrphan && sameJson(previous.metadata.labels, labels)) return keys;
    return [...keys, ...selecting(current).map(keyOf)];
  });
}
