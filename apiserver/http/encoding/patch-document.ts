/** Parses the body of a PATCH by its media type, and applies it to an object (K52, K53). */
import { isJsonArray, isJsonObject, parseJson } from '../../machinery/json';
import {
  applyJsonPatch,
  parseJsonPatch,
  type JsonPatchOperation,
} from '../../machinery/json-patch';
import { applyMergePatch } from '../../machinery/merge-patch';
import type { GroupVersionKind, Json, JsonObject, KubernetesObject } from '../../machinery/object';
import {
  ApiError,
  badRequest,
  requestEntityTooLarge,
  unprocessablePatch,
  unsupportedMediaType,
} from '../../machinery/status';
import { applyStrategicMergePatch, type BuiltinTypes } from '../../schema';
import type { ResourceDefinition } from '../../registry';
import type { RequestContext } from '../request-context';
import type { HandlerParts } from '../served-resource';
import { readBytes } from './body';

export type Patch = { readonly duplicateFields: readonly string[] } & (
  | { readonly type: 'json'; readonly operations: readonly JsonPatchOperation[] }
  | { readonly type: 'merge' | 'strategic'; readonly document: JsonObject }
);

const STRATEGIC_TYPE = 'application/strategic-merge-patch+json';
/** The media type of server-side apply, whose body is a configuration, not a patch (K55). */
export const APPLY_TYPE = 'application/apply-patch+yaml';

/** The media types that PATCH accepts. */
const PATCH_TYPES = [
  'application/json-patch+json',
  'application/merge-patch+json',
  STRATEGIC_TYPE,
  APPLY_TYPE,
];

/** The type of a patch, or a 415. Unlike other media types, Kubernetes takes it only as spelled. */
export function patchTypeOf({ request }: RequestContext, { custom }: ResourceDefinition): string {
  const [type = ''] = (request.headers['content-type'] ?? '').split(';');
  // A strategic merge patch relies on Go struct tags, which custom resources do not have.
  const types = PATCH_TYPES.filter((each) => custom === undefined || each !== STRATEGIC_TYPE);
  if (!types.includes(type)) throw unsupportedMediaType(types);
  return type;
}

export async function readPatch(
  context: RequestContext,
  parts: HandlerParts,
  definition: ResourceDefinition,
): Promise<Patch> {
  const type = patchTypeOf(context, definition);
  const bytes = await readBytes(context, parts.limits.requestBodyBytesMax);
  // The other patches reach Go's decoder as text, where `2.0` is not an integer.
  const keepsNumberText = definition.custom === undefined && type !== STRATEGIC_TYPE;
  const parsed = parseJson(bytes, { keepsNumberText });
  if (parsed.kind === 'invalid') throw badRequest(`error decoding patch: ${parsed.message}`);
  const { value, duplicateFields } = parsed;
  context.record.requestObject = value;
  if (type === 'application/json-patch+json') return jsonPatch(value, parts);
  if (!isJsonObject(value)) throw badRequest('error decoding patch: expected an object');
  const isStrategic = type === STRATEGIC_TYPE;
  return { type: isStrategic ? 'strategic' : 'merge', document: value, duplicateFields };
}

/** What a patch is applied to. */
export interface PatchTarget {
  readonly object: KubernetesObject;
  readonly kind: GroupVersionKind;
  readonly types: BuiltinTypes;
}

/** Returns the patched object. Throws 422 if the patch cannot be applied. */
export function applyPatch(patch: Patch, target: PatchTarget): JsonObject {
  const value = appliedValue(patch, target);
  if (!isJsonObject(value)) throw unprocessablePatch('the result of the patch is not an object');
  return value;
}

function appliedValue(patch: Patch, { object, kind, types }: PatchTarget): Json {
  switch (patch.type) {
    case 'json': {
      const result = applyJsonPatch(object, patch.operations);
      if (result.kind === 'failed') throw unprocessablePatch();
      if (result.kind === 'tooDeep') throw unprocessablePatch(result.message);
      return result.value;
    }
    case 'merge':
      return applyMergePatch(object, patch.document);
    case 'strategic': {
      const result = applyStrategicMergePatch(types, kind, object, patch.document);
      if (result.kind === 'patched') return result.object;
      const { code, message } = result;
      throw code === 400 ? badRequest(message) : new ApiError({ code, reason: '', message });
    }
  }
}

function jsonPatch(value: Json, { limits }: HandlerParts): Patch {
  const most = limits.jsonPatchOperationsMax;
  if (Array.isArray(value) && value.length > most) {
    throw requestEntityTooLarge(
      `The allowed maximum operations in a JSON patch is ${most}, got ${value.length}`,
    );
  }
  const parsed = parseJsonPatch(value);
  if (parsed.kind === 'parsed') {
    return { type: 'json', operations: parsed.operations, duplicateFields: [] };
  }
  // k8s checks only the JSON types first, and finds all other faults as it applies the patch.
  if (isJsonArray(value) && value.every(hasOperationTypes)) throw unprocessablePatch();
  throw badRequest(`error decoding patch: ${parsed.message}`);
}

function hasOperationTypes(operation: Json): boolean {
  if (!isJsonObject(operation)) return operation === null;
  return ['op', 'path', 'from'].every((name) => typeof (operation[name] ?? '') === 'string');
}
