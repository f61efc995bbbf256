/** Decides whether an object is what a step waits for, and says why not. */
import { numberAt, objectsAt, textAt, textsAt } from '../../../apiserver/machinery/fields';
import { isJsonArray, isJsonObject, sameJson } from '../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../apiserver/machinery/object';
import { plainPath } from './fields';
import type { WaitCondition } from './scenario';

/** Completes a sentence about the object; undefined if the wait is over. */
export function whyUnmet(object: JsonObject | undefined, until: WaitCondition): string | undefined {
  if (object === undefined) return until.kind === 'deleted' ? undefined : 'does not exist';
  switch (until.kind) {
    case 'deleted': {
      const finalizers = textsAt(object, 'metadata', 'finalizers').join(', ');
      return `still exists${finalizers === '' ? '' : `, with the finalizers ${finalizers}`}`;
    }
    case 'fields': {
      const [path] = unmetFields(object, until.fields);
      return path && `does not have the wanted ${path.join('.')}`;
    }
    case 'condition':
      return whyConditionUnmet(object, until);
  }
}

/** As `kubectl wait` does, it ignores case, and a condition from before the last change. */
function whyConditionUnmet(
  object: JsonObject,
  { type, status }: { readonly type: string; readonly status: string },
): string | undefined {
  const has = (condition: JsonObject, field: string, wanted: string): boolean =>
    textAt(condition, field).toLowerCase() === wanted.toLowerCase();
  const condition = objectsAt(object, 'status', 'conditions').find((each) =>
    has(each, 'type', type),
  );
  if (condition === undefined) return `has no condition ${type}`;
  if (!has(condition, 'status', status)) return `has ${type}=${textAt(condition, 'status')}`;
  const generation = numberAt(object, 'metadata', 'generation') ?? 0;
  const observed =
    numberAt(condition, 'observedGeneration') ?? numberAt(object, 'status', 'observedGeneration');
  if (observed === undefined || observed >= generation) return undefined;
  return `has ${type} from generation ${observed}, but is at generation ${generation}`;
}

/** Each wanted item of a list must match some item, in any position. */
function unmetFields(actual: Json | undefined, wanted: Json | undefined): readonly string[][] {
  if (isJsonObject(wanted) && isJsonObject(actual)) {
    return Object.entries(wanted).flatMap(([name, value]) => {
      const found = Object.hasOwn(actual, name)
        ? [actual[name]]
        : valuesAt(actual, plainPath(`.${name}`));
      if (found.some((each) => unmetFields(each, value).length === 0)) return [];
      return unmetFields(found[0], value).map((path) => [name, ...path]);
    });
  }
  const isMet =
    isJsonArray(wanted) && isJsonArray(actual)
      ? wanted.every((item) => actual.some((each) => unmetFields(each, item).length === 0))
      : sameJson(actual ?? null, wanted);
  return isMet ? [] : [[]];
}

/** What a path such as `.status.conditions[Ready].reason` leads to. Keys may hold dots. */
function valuesAt(value: Json | undefined, path: string): readonly (Json | undefined)[] {
  if (path === '') return [value];
  return childrenOf(value).flatMap(([step, child]) =>
    path.startsWith(step) ? valuesAt(child, path.slice(step.length)) : [],
  );
}

/** Each field or item, once for each way in which a path can name it. */
function childrenOf(value: Json | undefined): readonly (readonly [string, Json | undefined])[] {
  if (isJsonObject(value)) return Object.entries(value).map(([key, each]) => [`.${key}`, each]);
  if (!isJsonArray(value)) return [];
  return value.flatMap((item, index) =>
    ['*', index, textAt(item, 'name'), textAt(item, 'type')].map(
      (key) => [`[${key}]`, item] as const,
    ),
  );
}
