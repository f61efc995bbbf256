/** Hides the values of Secrets. A mask depends only on whether two values differ. */
import { objectAt, textAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';

const MASK = '***';

/** kubectl, kapp, kopf and other tools copy the manifest into an annotation. */
const MANIFEST_KEY = /last-applied|last-handled|[./](applied|original)$/;
const MANIFEST_TEXT = /\b(data|stringData)\\*"?\s*:/;

/** Shorter values occur in unrelated annotations by chance. */
const QUOTED_LENGTH_MIN = 8;

/** Searching takes values times annotation bytes. Beyond this, all annotations are masked. */
const SEARCHED_VALUES_MAX = 1000;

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

function sensitiveAnnotations(states: readonly (JsonObject | undefined)[]): ReadonlySet<string> {
  const values = states
    .flatMap((state) => textEntries(objectAt(state, 'data')))
    .flatMap(([, encoded]) => [encoded, Buffer.from(encoded, 'base64').toString().trim()])
    .filter((value) => value.length >= QUOTED_LENGTH_MIN);
  const quotesValue = (text: string): boolean =>
    values.length > SEARCHED_VALUES_MAX || values.some((value) => text.includes(value));
  const keys = states
    .flatMap((state) => textEntries(objectAt(state, 'metadata', 'annotations')))
    .filter(
      ([key, text]) => MANIFEST_KEY.test(key) || MANIFEST_TEXT.test(text) || quotesValue(text),
    )
    .map(([key]) => key);
  return new Set(keys);
}

function textEntries(map: JsonObject): (readonly [string, string])[] {
  return Object.keys(map).map((key) => [key, textAt(map, key)]);
}
