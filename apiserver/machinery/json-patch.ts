/**
 * JSON Patch (RFC 6902) as Kubernetes applies it (K52): a missing path fails, `-` appends, and
 * negative indices count from the end. `replace` adds an absent field, `test` and `copy` read it as
 * null, and an omitted value is null too. The document is never mutated, and the result shares its
 * unchanged parts. A container is copied on its first change and then modified in place, so ten
 * thousand operations on one large map copy it only once.
 */
import { isJsonArray, isJsonObject, sameJson } from './json';
import { jsonDepthMax, setField } from '../../base/encoding/json-parser';
import type { Json, JsonObject } from './object';

/**
 * The approximate total size that a patch's `copy` operations may add, as in Kubernetes. Without
 * it, thirty copies that each double the document would exhaust memory.
 */
export const jsonPatchCopyBytesMax = 3 * 1024 * 1024;

/**
 * Bounds the cost of list insertions and removals, which shift the items after them. Each such
 * operation, except an append, is charged the list's length. Ten thousand operations on ten
 * thousand items fit, and take less than a second.
 */
export const jsonPatchItemsMax = 100_000_000;

/** One validated operation. Paths are unescaped. */
export type JsonPatchOperation =
  | { readonly op: 'add' | 'replace' | 'test'; readonly path: Pointer; readonly value: Json }
  | { readonly op: 'remove'; readonly path: Pointer }
  | { readonly op: 'move' | 'copy'; readonly path: Pointer; readonly from: Pointer };

/** The steps of a JSON pointer. Empty means the whole document, which can be replaced or tested. */
export type Pointer = readonly string[];

/** The operations of a parsed patch, or why it is invalid. */
export type JsonPatchParseResult =
  | { readonly kind: 'parsed'; readonly operations: readonly JsonPatchOperation[] }
  | { readonly kind: 'invalid'; readonly message: string };

/** The patched value, or a message that says which operation failed and why. */
export type PatchResult =
  | { readonly kind: 'patched'; readonly value: Json }
  /** The result would nest deeper than the JSON parser accepts. */
  | { readonly kind: 'tooDeep'; readonly message: string }
  | {
      readonly kind: 'failed';
      readonly message: string;
      readonly op: JsonPatchOperation['op'];
      readonly path: string;
      readonly problem: string;
    };

/** Validates and parses the body of a patch. */
export function parseJsonPatch(body: Json): JsonPatchParseResult {
  if (!isJsonArray(body)) return { kind: 'invalid', message: 'a JSON patch is a list' };
  const operations: JsonPatchOperation[] = [];
  for (const [index, item] of body.entries()) {
    const operation = isJsonObject(item) ? parseOperation(item) : 'it is not an object';
    if (typeof operation === 'string') {
      return { kind: 'invalid', message: `operation ${String(index)}: ${operation}` };
    }
    operations.push(operation);
  }
  return { kind: 'parsed', operations };
}

function parseOperation(item: JsonObject): JsonPatchOperation | string {
  const isWhole = item['path'] === '' && (item['op'] === 'replace' || item['op'] === 'test');
  const path = isWhole ? [] : parsePointer(item['path']);
  if (path === undefined) return 'path is not a JSON pointer to a field or an item';
  switch (item['op']) {
    case 'add':
    case 'replace':
    case 'test':
      return { op: item['op'], path, value: item['value'] ?? null };
    case 'remove':
      return { op: 'remove', path };
    case 'move':
    case 'copy': {
      const from = parsePointer(item['from']);
      if (from === undefined) return 'from is not a JSON pointer to a field or an item';
      return { op: item['op'], path, from };
    }
    default:
      return 'op is none of add, copy, move, remove, replace, test';
  }
}

function parsePointer(text: Json | undefined): Pointer | undefined {
  if (typeof text !== 'string' || !text.startsWith('/')) return undefined;
  const steps = text.slice(1).split('/');
  return steps.map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** Applies the operations in order; the first that fails ends it. */
export function applyJsonPatch(
  document: Json,
  operations: readonly JsonPatchOperation[],
): PatchResult {
  const draft = new Draft(document);
  const copies = { bytesLeft: jsonPatchCopyBytesMax };
  for (const operation of operations) {
    try {
      applyOperation(draft, operation, copies);
    } catch (error) {
      if (!(error instanceof PatchFailure)) throw error;
      const path = operation.path.map((step) => `/${escapeStep(step)}`).join('');
      const message = `${operation.op} operation does not apply at "${path}": ${error.message}`;
      return { kind: 'failed', message, op: operation.op, path, problem: error.message };
    }
  }
  if (nestsTooDeep(draft.value, document, 1)) {
    return {
      kind: 'tooDeep',
      message: `the patched object exceeds the max depth of ${jsonDepthMax}`,
    };
  }
  return { kind: 'patched', value: draft.value };
}

/**
 * Looks only at what differs from `before`. That is cheaper, and an object that is too deep
 * already, as its `managedFields` can be, stays patchable.
 */
function nestsTooDeep(value: Json | undefined, before: Json | undefined, depth: number): boolean {
  if (value === before) return false;
  if (!isJsonArray(value) && !isJsonObject(value)) return false;
  if (depth > jsonDepthMax) return true;
  const earlier = (isJsonArray(before) || isJsonObject(before) ? before : {}) as JsonObject;
  return Object.entries(value).some(([step, child]) =>
    nestsTooDeep(child, earlier[step], depth + 1),
  );
}

/** A container that the draft owns, and so may mutate. */
type Container = Json[] | Record<string, Json>;

/** A copy-on-write draft of a document. */
class Draft {
  #value: Json;
  readonly #own = new Set<Json>();
  #itemsLeft = jsonPatchItemsMax;

  constructor(document: Json) {
    this.#value = document;
  }

  get value(): Json {
    return this.#value;
  }

  set value(value: Json) {
    this.#value = value;
  }

  /** The mutable container in which a path ends. `moves` says that list items may shift. */
  parentOf(path: Pointer, { moves = true } = {}): Container {
    let parent = this.#owned(this.#value);
    this.#value = parent;
    for (const step of path.slice(0, -1)) {
      const child = childOf(parent, step);
      if (child === undefined) throw new PatchFailure('missing path');
      const own = this.#owned(child);
      if (own !== child) replaceAt(parent, step, own);
      parent = own;
    }
    if (Array.isArray(parent) && moves && path.at(-1) !== '-') this.#itemsLeft -= parent.length;
    if (this.#itemsLeft < 0) {
      throw new PatchFailure('the list is too long for so many operations');
    }
    return parent;
  }

  /** Gives up ownership of a value that will be in two places, so that changing one copies it. */
  share(value: Json): void {
    if (!this.#own.delete(value)) return;
    for (const inner of Object.values(value as Container)) this.share(inner);
  }

  #owned(value: Json): Container {
    if (this.#own.has(value)) return value as Container;
    if (!isJsonArray(value) && !isJsonObject(value)) throw new PatchFailure('missing path');
    const copy = isJsonArray(value) ? [...value] : ({ ...value } as Record<string, Json>);
    this.#own.add(copy);
    return copy;
  }
}

class PatchFailure extends Error {
  override readonly name = 'PatchFailure';
}

function escapeStep(step: string): string {
  return step.replaceAll('~', '~0').replaceAll('/', '~1');
}

/** The bytes that `copy` operations may still add. */
interface CopyBudget {
  bytesLeft: number;
}

function applyOperation(draft: Draft, operation: JsonPatchOperation, copies: CopyBudget): void {
  const { path } = operation;
  const last = path.at(-1) ?? '';
  switch (operation.op) {
    case 'add':
      addAt(draft.parentOf(path), last, operation.value);
      return;
    case 'replace':
      if (path.length === 0) draft.value = operation.value;
      else replaceAt(draft.parentOf(path, { moves: false }), last, operation.value);
      return;
    case 'remove':
      removeAt(draft.parentOf(path), last);
      return;
    case 'test':
      if (sameJson(valueAt(draft.value, path), operation.value)) return;
      throw new PatchFailure('testing value failed');
    case 'copy': {
      const value = valueAt(draft.value, operation.from);
      charge(copies, value);
      draft.share(value);
      addAt(draft.parentOf(path), last, value);
      return;
    }
    case 'move': {
      const { from } = operation;
      const value = valueAt(draft.value, from);
      removeAt(draft.parentOf(from), from.at(-1) ?? '');
      addAt(draft.parentOf(path), last, value);
    }
  }
}

/** Charges a value's approximate JSON size to the budget, and throws once that is exhausted. */
function charge(copies: CopyBudget, value: Json, depth = 0): void {
  // Earlier operations can have nested a value deeper than the call stack allows.
  if (depth > jsonDepthMax) throw new PatchFailure('exceeded max depth');
  copies.bytesLeft -= typeof value === 'string' ? value.length + 2 : 2;
  if (copies.bytesLeft < 0) {
    const limit = String(jsonPatchCopyBytesMax);
    throw new PatchFailure(`the accumulated size of copies exceeds the limit of ${limit} bytes`);
  }
  if (isJsonArray(value)) for (const item of value) charge(copies, item, depth + 1);
  if (!isJsonObject(value)) return;
  for (const [name, field] of Object.entries(value)) {
    copies.bytesLeft -= name.length + 3;
    charge(copies, field ?? null, depth + 1);
  }
}

/** The value at a path; null for a field that is not there. */
function valueAt(document: Json, path: Pointer): Json {
  let value = document;
  for (const step of path) {
    if (!isJsonArray(value) && !isJsonObject(value)) throw new PatchFailure('missing path');
    value = childOf(value, step) ?? null;
  }
  return value;
}

function childOf(value: Json, step: string): Json | undefined {
  if (isJsonArray(value)) return value[indexOf(step, value.length)];
  if (!isJsonObject(value)) return undefined;
  return Object.hasOwn(value, step) ? value[step] : undefined;
}

function addAt(parent: Container, step: string, value: Json): void {
  if (!Array.isArray(parent)) setField(parent, step, value);
  else parent.splice(step === '-' ? parent.length : indexOf(step, parent.length + 1), 0, value);
}

function replaceAt(parent: Container, step: string, value: Json): void {
  if (Array.isArray(parent)) parent[indexOf(step, parent.length)] = value;
  else setField(parent, step, value);
}

function removeAt(parent: Container, step: string): void {
  if (Array.isArray(parent)) parent.splice(indexOf(step, parent.length), 1);
  else if (childOf(parent, step) === undefined)
    throw new PatchFailure('unable to remove nonexistent key');
  else Reflect.deleteProperty(parent, step);
}

/** The index that a step means; `length` is one beyond the last that is allowed. */
function indexOf(step: string, length: number): number {
  if (!/^[-+]?\d+$/.test(step))
    throw new PatchFailure(`value was not a proper array index: "${step}"`);
  const index = Number(step) < 0 ? Number(step) + length : Number(step);
  if (index < 0 || index >= length) {
    throw new PatchFailure(`unable to access invalid index: ${step}: invalid index referenced`);
  }
  return index;
}
