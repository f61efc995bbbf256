/**
 * Repairs the metadata of a stored custom resource as it is read (k8s: objectmeta.Coerce). Another
 * server may have stored unknown or mistyped fields, on which typed clients and updates would fail.
 */
import { isJsonObject, sameJson } from '../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import { TooLarge } from '../../machinery/size-budget';
import { decodeDefinition, type BuiltinTypes, type StructuralSchema } from '../../schema';
import { conform, pruned, type DecodeResourceField } from '../schema';
import { OBJECT_META } from './decode';

/** The object under its schema, with valid metadata. Returns its argument if nothing changes. */
export function conformStored(
  types: BuiltinTypes,
  schema: StructuralSchema,
  stored: KubernetesObject,
): KubernetesObject {
  const object = defaulted(types, schema, stored) as KubernetesObject;
  const metadata = repaired(types, stored.metadata) as KubernetesObject['metadata'];
  if (!metadata.generation) return { ...object, metadata: { ...metadata, generation: 1 } };
  return metadata === stored.metadata ? object : { ...object, metadata };
}

/** A CRD can gain defaults that are too large for a stored object, which is then read without. */
function defaulted(types: BuiltinTypes, schema: StructuralSchema, stored: JsonObject): JsonObject {
  const repairField: DecodeResourceField = (field, at) => {
    if (at.at(-1) === 'metadata') return { value: repaired(types, field), unknownFields: [] };
    return { value: typeof field === 'string' ? field : undefined, unknownFields: [] };
  };
  try {
    return conform(schema, stored, repairField).object;
  } catch (error) {
    if (!(error instanceof TooLarge)) throw error;
    return pruned(schema, stored);
  }
}

function repaired(types: BuiltinTypes, metadata: Json): Json {
  if (!isJsonObject(metadata)) return metadata;
  const decode = (value: JsonObject): JsonObject | undefined => {
    const decoded = decodeDefinition(types, OBJECT_META, { value, at: [] });
    return decoded.kind === 'decoded' ? decoded.object : undefined;
  };
  const valid =
    decode(metadata) ??
    Object.fromEntries(
      Object.entries(metadata).flatMap(([name, value]) =>
        Object.entries(decode({ [name]: value }) ?? {}),
      ),
    );
  return sameJson(valid, metadata) ? metadata : valid;
}
