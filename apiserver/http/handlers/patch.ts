/**
 * PATCH (K52): applies the patch to the stored object in its served version, then decodes the
 * result like a request body. After a concurrent write the patch is applied again, unless it
 * specifies a resourceVersion, in which case the result is a 409.
 */
import type { ApiResponse } from '../../machinery/api-handler';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import type { Proposal } from '../../registry';
import { KindCodec } from '../../schema';
import { checkKind, decodeObject, type BodyType } from '../encoding/body';
import { decodeError } from '../encoding/decode-errors';
import {
  APPLY_TYPE,
  applyPatch,
  patchTypeOf,
  readPatch,
  type Patch,
} from '../encoding/patch-document';
import type { ResourceRequestContext } from '../request-context';
import { bodyTypeOf, type HandlerParts, type ServedResource } from '../served-resource';
import { parseWriteOptions, type FieldValidation } from '../encoding/write-options';
import { handleApply } from './apply';
import { showWritten, writtenRepresentation } from './show-written';
import { checkUrlMatch, updateTarget } from './update';
import { writeContext } from './write-context';

/** Patches the object, or the part of it that the subresource covers. */
export async function handlePatch(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const { definition, store } = resource;
  if (patchTypeOf(context, definition) === APPLY_TYPE) return handleApply(context, resource, parts);
  const { info } = context;
  const representation = writtenRepresentation(context);
  const options = parseWriteOptions(context.request.query, 'PatchOptions');
  const type = bodyTypeOf(definition, info.subresource);
  const patch = await readPatch(context, parts, definition);
  const { fieldValidation } = options;
  const isDeletionStep = context.request.query.has('deletionStep') && parts.isOwn(context.request);
  const result = await store.update(
    info.name,
    {
      target: updateTarget(definition, info.subresource),
      mayCreate: false,
      isPatch: true,
      apply: (served = { metadata: {} }) =>
        Promise.resolve(
          patched(context, parts, { patch, type, fieldValidation, resource, served }),
        ),
    },
    { ...writeContext(context, options), isDeletionStep },
  );
  return showWritten(context, representation, { result, resource, parts });
}

/** The inputs of one attempt to apply a patch. */
interface PatchChange {
  readonly patch: Patch;
  readonly type: BodyType;
  readonly fieldValidation: FieldValidation;
  readonly resource: ServedResource;
  readonly served: KubernetesObject;
}

function patched(
  context: ResourceRequestContext,
  parts: HandlerParts,
  { patch, type, fieldValidation, resource, served }: PatchChange,
): Proposal {
  const codec = type.custom === undefined ? new KindCodec(parts.types, type.kind) : undefined;
  const target = { object: codec?.marshal(served) ?? served, kind: type.kind, types: parts.types };
  const value = withMetadataObject(applyPatch(patch, target));
  // k8s applies a strategic patch to the typed object, whose kind cannot change.
  if (patch.type !== 'strategic') checkPatchedKind(value, type);
  const object = decodeObject(
    context,
    { value, duplicateFields: patch.duplicateFields },
    {
      ...type,
      types: parts.types,
      fieldValidation,
      source: 'patch',
      strategicPatch: patch.type === 'strategic' ? patch.document : undefined,
    },
  );
  checkUrlMatch(context, resource, object);
  return { object, document: value };
}

function checkPatchedKind(value: JsonObject, type: BodyType): void {
  try {
    checkKind(value, type);
  } catch (error) {
    if (!isApiError(error, 'BadRequest')) throw error;
    throw decodeError({ source: 'patch', kind: type.kind, value }, error.message);
  }
}

/** A patch may have removed even the metadata. */
function withMetadataObject(value: JsonObject): JsonObject {
  return { ...value, metadata: value['metadata'] ?? {} };
}
