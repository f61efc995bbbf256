/** Hides the values of Secrets. A mask depends only on whether two values differ. */
import { objectAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';

const MASK = '***';

/**
 * Masks two states of one Secret, so that their diff still shows which values changed. Any
 * annotation may quote a value, also one that the Secret no longer has.
 */
export function maskSecrets(
  previous: JsonObject | undefined,
  object: JsonObject | undefined,
): { readonly previous: JsonObject | undefined; readonly object: JsonObject | undefined } {
  const mask = (secret: JsonObject, other: JsonObject | undefined, side: string): JsonObject => {
    const maskAt = (path: string[]): JsonObject | undefined => {
      const others = objectAt(other, ...path);
      const entries = Object.entries(objectAt(secret, ...path)).map(([key, value]) => {
        const differs = Object.hasOwn(others, key) && others[key] !== value;
        return [key, differs ? `${MASK} (${side})` : MASK] as const;
      });
      return entries.length === 0 ? undefined : Object.fromEntries(entries);
    };
    return {
      ...secret,
      metadata: {
        ...objectAt(secret, 'metadata'),
        annotations: maskAt(['metadata', 'annotations']),
      },
      data: maskAt(['data']),
      stringData: maskAt(['stringData']),
    };
  };
  return {
    previous: previous && mask(previous, object, 'before'),
    object: object && mask(object, previous, 'after'),
  };
}
