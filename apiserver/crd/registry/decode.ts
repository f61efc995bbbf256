/** Decodes the bodies of custom resources (K30, K50): metadata by type, the rest by the schema. */
import { defaultsBudget, TooLarge } from '../../machinery/size-budget';
import type { CustomDecodeOptions } from '../../registry';
import { conform, metadataTypeErrors, pruned, type DecodeResourceField } from '../schema';
import { fieldErrorsText, invalidField } from '../../machinery/field-error';
import { textAt } from '../../machinery/fields';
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
  options?: CustomDecodeOptions,
): DecodeResult {
  const budget = defaultsBudget();
  const decodeResourceField: DecodeResourceField = (field, at) => {
    // An apply leaves the checks of an embedded resource to validation.
    if (at.at(-1) !== 'metadata') {
      if (typeof field === 'string' || options?.keepsNulls === true)
        return { value: field, unknownFields: [] };
      throw new BadMetadata(
        fieldErrorsText([invalidField(fieldPath(at), field, 'must be a string')]),
      );
    }
    const decoded = decodeDefinition(types, OBJECT_META, { value: field ?? {}, at, budget });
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
    const { object, unknownFields } = conformSent(schema, value, decodeResourceField, options);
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

/** An object that is read without its defaults must still be able to lose its finalizers. */
function conformSent(
  schema: StructuralSchema,
  value: JsonObject,
  decodeResourceField: DecodeResourceField,
  options: CustomDecodeOptions | undefined,
): ReturnType<typeof conform> {
  try {
    return conform(schema, value, decodeResourceField, options);
  } catch (error) {
    const isDeleted = textAt(value, 'metadata', 'deletionTimestamp') !== '';
    if (!(error instanceof TooLarge) || !isDeleted || options?.isUpdate !== true) throw error;
    return { object: pruned(schema, value), unknownFields: [] };
  }
}
