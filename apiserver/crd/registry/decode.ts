/** Decodes the bodies of custom resources (K30, K50): metadata by type, the rest by the schema. */
import { conform, metadataTypeErrors, type DecodeResourceField } from '../schema';
import { fieldErrorsText, invalidField } from '../../machinery/field-error';
import { fieldPath } from '../../../base/encoding/json-parser';
import { apiVersionOf, type GroupVersionKind, type JsonObject } from '../../machinery/object';
import {
  decodeDefinition,
  decodeErrorPrefix,
  type BuiltinTypes,
  type DecodeResult,
  type StructuralSchema,
} from '../../schema';

/** The name of ObjectMeta among the built-in types. */
export const OBJECT_META = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta';

class BadMetadata extends Error {
  override readonly name = 'BadMetadata';
}

/** Decodes a body. The result has the version's kind and apiVersion; the caller compared them. */
export function decodeCustom(
  types: BuiltinTypes,
  { kind, schema }: { readonly kind: GroupVersionKind; readonly schema: StructuralSchema },
  value: JsonObject,
  options?: { readonly keepsNulls: boolean },
): DecodeResult {
  const decodeResourceField: DecodeResourceField = (field, at) => {
    // An apply leaves the checks of an embedded resource to validation.
    if (at.at(-1) !== 'metadata') {
      if (typeof field === 'string' || options?.keepsNulls === true)
        return { value: field, unknownFields: [] };
      throw new BadMetadata(
        fieldErrorsText([invalidField(fieldPath(at), field, 'must be a string')]),
      );
    }
    const decoded = decodeDefinition(types, OBJECT_META, { value: field ?? {}, at });
    if (decoded.kind === 'decoded') {
      return { value: decoded.object, unknownFields: decoded.unknownFields };
    }
    if (at.length === 1) throw new BadMetadata(decoded.message);
    const isLeft =
      options?.keepsNulls === true && metadataTypeErrors({ metadata: field }, '').length > 0;
    if (isLeft) return { value: field, unknownFields: [] };
    throw new BadMetadata(fieldErrorsText([invalidField(fieldPath(at), field, decoded.message)]));
  };
  try {
    const metadata = decodeResourceField(value['metadata'] ?? {}, ['metadata']);
    const { object, unknownFields } = conform(schema, value, decodeResourceField, options);
    return {
      kind: 'decoded',
      object: {
        ...object,
        kind: kind.kind,
        apiVersion: apiVersionOf(kind),
        metadata: metadata.value,
      },
      unknownFields: [...metadata.unknownFields, ...unknownFields],
    };
  } catch (error) {
    if (!(error instanceof BadMetadata)) throw error;
    return { kind: 'invalid', message: decodeErrorPrefix(kind) + error.message };
  }
}
