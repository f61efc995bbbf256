/**
 * Strategic merge patch (K53), which `kubectl apply`, `edit`, `patch` and `set` send: a merge patch
 * that knows from the schema which lists are merged, and by which key. Directives say what a merge
 * cannot: `$patch: replace|delete|merge`, `$deleteFromPrimitiveList/f`, `$setElementOrder/f`,
 * `$retainKeys`. k8s: apimachinery/pkg/util/strategicpatch.
 */
import { withoutFields } from '../machinery/fields';
import { goPrint } from '../machinery/go-print';
import { canonicalJson, isJsonArray, isJsonObject, stringifyJson } from '../machinery/json';
import { setField } from '../../base/encoding/json-parser';
import type { GroupVersionKind, Json, JsonObject } from '../machinery/object';
import { SizeBudget } from '../machinery/size-budget';
import type { BuiltinTypes } from './builtin-types';
import { mergeInOrder, type ItemIdentity } from './element-order';
import type { SchemaLookup, StructuralSchema } from './structural-schema';

/** The patched object, or the reason why the patch failed. */
export type StrategicMergeResult =
  | { readonly kind: 'patched'; readonly object: JsonObject }
  /** `message` describes the error in the patch; `code` is the HTTP status that k8s gives it. */
  | { readonly kind: 'failed'; readonly message: string; readonly code: 400 | 500 };

const patchDirective = '$patch';
const retainKeysDirective = '$retainKeys';
const deletePrefix = '$deleteFromPrimitiveList/';
const orderPrefix = '$setElementOrder/';

class PatchMistake extends Error {
  override readonly name = 'PatchMistake';
}

/** The only patch error that k8s reports as a client error. */
class MalformedDirective extends PatchMistake {}

/** The object of a built-in kind with a strategic merge patch applied; neither is changed. */
export function applyStrategicMergePatch(
  types: BuiltinTypes,
  kind: GroupVersionKind,
  document: JsonObject,
  patch: JsonObject,
): StrategicMergeResult {
  const name = types.schemaName(kind);
  const merger = new Merger((each) => types.definition(each));
  try {
    const schema = name === undefined ? undefined : types.definition(name);
    return { kind: 'patched', object: merger.mergeMap(document, patch, schema) };
  } catch (error) {
    if (!(error instanceof PatchMistake)) throw error;
    return {
      kind: 'failed',
      message: error.message,
      code: error instanceof MalformedDirective ? 400 : 500,
    };
  }
}

/** A list in the patch with what its directives say about it. */
interface ListChange {
  readonly items: readonly Json[];
  readonly order: readonly Json[] | undefined;
}

class Merger {
  readonly #lookup: SchemaLookup;
  /** Each merge copies the item, so naming one again and again would take quadratic time. */
  readonly #repeats = new SizeBudget('the items that the patch names more than once');

  constructor(lookup: SchemaLookup) {
    this.#lookup = lookup;
  }

  mergeMap(
    original: JsonObject,
    patch: JsonObject,
    schema: StructuralSchema | undefined,
  ): JsonObject {
    const directive = patch[patchDirective];
    if (directive === 'replace') return this.#cleaned(withoutFields(patch, patchDirective), schema);
    if (directive === 'delete') return {};
    if (directive !== undefined && directive !== 'merge') {
      throw new PatchMistake(`unknown patch type "${stringifyJson(directive)}" in map`);
    }
    const merged = this.#retained(original, patch);
    for (const [name, change] of Object.entries(patch)) {
      if (change !== undefined && !name.startsWith('$')) {
        this.#mergeField(merged, name, change, patch, schema);
      }
    }
    for (const [name, value] of Object.entries(patch)) {
      if (name.startsWith(orderPrefix)) this.#orderOnly(merged, name, value, patch, schema);
      if (name.startsWith(deletePrefix))
        deleteItems(merged, name.slice(deletePrefix.length), value);
    }
    return merged;
  }

  /** A copy of the original, restricted to the keys in `$retainKeys` if the patch has that. */
  #retained(original: JsonObject, patch: JsonObject): Record<string, Json> {
    const kept: Record<string, Json> = {};
    const keys = patch[retainKeysDirective];
    const named = isJsonArray(keys) ? new Set(keys) : undefined;
    const isDropped = (name: string): boolean =>
      !name.startsWith('$') && patch[name] !== null && named?.has(name) === false;
    if (keys !== undefined && (named === undefined || Object.keys(patch).some(isDropped))) {
      throw new MalformedDirective('invalid patch format of retainKeys');
    }
    for (const [name, value] of Object.entries(original)) {
      if (value !== undefined && (named === undefined || named.has(name))) {
        setField(kept, name, value);
      }
    }
    return kept;
  }

  #mergeField(
    merged: Record<string, Json>,
    name: string,
    change: Json,
    patch: JsonObject,
    schema: StructuralSchema | undefined,
  ): void {
    if (change === null) {
      Reflect.deleteProperty(merged, name);
      return;
    }
    const field = this.#fieldSchema(schema, name);
    const strategies = (field?.['x-kubernetes-patch-strategy'] ?? '').split(',');
    const current = Object.hasOwn(merged, name) ? merged[name] : undefined;
    if (isJsonObject(current) && strategies.includes('replace')) {
      // Taken as it is: a null inside is a zero value, not a deletion.
      setField(merged, name, change);
    } else if (isJsonObject(change)) {
      const base = isJsonObject(current) ? current : {};
      setField(merged, name, this.mergeMap(base, change, this.#resolved(field)));
    } else if (isJsonArray(change) && !isJsonArray(current)) {
      setField(merged, name, this.#newList(change, this.#resolved(field?.items)));
    } else if (isJsonArray(change) && strategies.includes('merge') && field !== undefined) {
      const order = patch[`${orderPrefix}${name}`];
      const orderList = isJsonArray(order) ? order : undefined;
      const items = isJsonArray(current) ? current : [];
      setField(merged, name, this.#mergeList(items, { items: change, order: orderList }, field));
    } else {
      setField(merged, name, change);
    }
  }

  /** With nothing to merge into, items need no key, and those with the same key all stay. */
  #newList(items: readonly Json[], element: StructuralSchema | undefined): readonly Json[] {
    return items
      .filter((item) => !isJsonObject(item) || item[patchDirective] === undefined)
      .map((item) => (isJsonObject(item) ? this.#cleaned(item, element) : item));
  }

  #mergeList(
    original: readonly Json[],
    change: ListChange,
    schema: StructuralSchema,
  ): readonly Json[] {
    const key = schema['x-kubernetes-patch-merge-key'];
    const isOfMaps = [...original, ...change.items].some(isJsonObject);
    if (!isOfMaps) {
      const union = [...new Set([...original, ...change.items])];
      return mergeInOrder(union, change.order ?? change.items, original, canonicalJson);
    }
    if (key === undefined) throw new PatchMistake('cannot merge a list of maps without a key');
    const element = this.#resolved(schema.items);
    const maps = change.items.map((item) => asMap(item));
    if (maps.some((item) => item[patchDirective] === 'replace')) {
      const others = maps.filter((item) => item[patchDirective] !== 'replace');
      return others.map((item) => this.#cleaned(item, element));
    }
    const identityOf = byKey(key);
    // Indexed by identity, so that merging long lists does not block the event loop.
    const merged = Map.groupBy(original, identityOf);
    const named = new Set<string>();
    for (const item of maps) {
      if (item[key] === undefined) throw new PatchMistake(missingKey(item, key));
      const identity = identityOf(item);
      if (item[patchDirective] === 'delete') {
        merged.delete(identity);
        continue;
      }
      const same = merged.get(identity) ?? [];
      const [first] = same;
      if (named.has(identity)) this.#repeats.spendOn(first);
      named.add(identity);
      same[0] =
        first === undefined
          ? this.#cleaned(item, element)
          : this.mergeMap(asMap(first), item, element);
      merged.set(identity, same);
    }
    const kept = maps.filter((item) => item[patchDirective] !== 'delete');
    const items = [...merged.values()].flat();
    if (change.order === undefined) return mergeInOrder(items, kept, original, identityOf);
    // k8s deletes and appends items in the old list in place, and then uses it as the server's
    // order. So new items appear at its end, up to the number of deleted ones.
    return mergeInOrder(items, change.order, items.slice(0, original.length), identityOf);
  }

  /** `$setElementOrder` for a list that the patch itself does not change. */
  #orderOnly(
    merged: Record<string, Json>,
    directive: string,
    order: Json | undefined,
    patch: JsonObject,
    schema: StructuralSchema | undefined,
  ): void {
    const name = directive.slice(orderPrefix.length);
    const list = merged[name];
    if (patch[name] !== undefined || !isJsonArray(list) || !isJsonArray(order)) return;
    const key = this.#fieldSchema(schema, name)?.['x-kubernetes-patch-merge-key'];
    const identityOf = key === undefined ? canonicalJson : byKey(key);
    setField(merged, name, mergeInOrder(list, order, list, identityOf));
  }

  /** The value of a patch with nothing to merge into: without directives and nulls. */
  #cleaned(patch: JsonObject, schema: StructuralSchema | undefined): JsonObject {
    return this.mergeMap({}, withoutFields(patch, patchDirective), schema);
  }

  #fieldSchema(schema: StructuralSchema | undefined, name: string): StructuralSchema | undefined {
    const own = schema?.properties;
    if (own !== undefined) return Object.hasOwn(own, name) ? own[name] : undefined;
    const values = schema?.additionalProperties;
    return typeof values === 'object' ? values : undefined;
  }

  #resolved(schema: StructuralSchema | undefined): StructuralSchema | undefined {
    return schema?.$ref === undefined ? schema : this.#lookup(schema.$ref);
  }
}

function byKey(key: string): ItemIdentity {
  return (item) =>
    isJsonObject(item) ? `=${canonicalJson(item[key] ?? null)}` : canonicalJson(item);
}

function asMap(item: Json): JsonObject {
  if (isJsonObject(item)) return item;
  throw new PatchMistake('cannot merge a list of maps with an item that is no map');
}

function missingKey(item: JsonObject, key: string): string {
  return `map: ${goPrint(item)} does not contain declared merge key: ${key}`;
}

function deleteItems(merged: Record<string, Json>, name: string, values: Json | undefined): void {
  const list = merged[name];
  if (!isJsonArray(list) || !isJsonArray(values)) return;
  const deleted = new Set(values.map(canonicalJson));
  setField(
    merged,
    name,
    list.filter((item) => !deleted.has(canonicalJson(item))),
  );
}
