/** Hides the values of Secrets. A mask depends only on whether two values differ. */
import { objectAt, textAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';

const MASK = '***';

/**
 * An annotation may quote a value that the Secret no longer has, and that no history has either.
 * So only one that is too short for a password is shown.
 */
const SHOWN_LENGTH_MAX = 7;

/** Masks two states of one Secret, so that their diff still shows which values changed. */
export function maskSecrets(
  previous: JsonObject | undefined,
  object: JsonObject | undefined,
): { readonly previous: JsonObject | undefined; readonly object: JsonObject | undefined } {
  const sensitive = sensitiveAnnotations([previous, object]);
  const mask = (secret: JsonObject, other: JsonObject | undefined, side: string): JsonObject => {
    const maskAt = (path: string[], only?: ReadonlySet<string>): JsonObject | undefined => {
      const others = objectAt(other, ...path);
      const entries = Object.entries(objectAt(secret, ...path)).map(([key, value]) => {
        if (only?.has(key) === false) return [key, value] as const;
        const differs = Object.hasOwn(others, key) && others[key] !== value;
        return [key, differs ? `${MASK} (${side})` : MASK] as const;
      });
      return entries.length === 0 ? undefined : Object.fromEntries(entries);
    };
    return {
      ...secret,
      metadata: {
        ...objectAt(secret, 'metadata'),
        annotations: maskAt(['metadata', 'annotations'], sensitive),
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

/** The keys of the annotations that are masked, in both states alike. */
function sensitiveAnnotations(states: readonly (JsonObject | undefined)[]): ReadonlySet<string> {
  const keys = states.flatMap((state) => {
    const annotations = objectAt(state, 'metadata', 'annotations');
    return Object.keys(annotations).filter(
      (key) => textAt(annotations, key).length > SHOWN_LENGTH_MAX,
    );
  });
  return new Set(keys);
}
