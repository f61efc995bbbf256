/** Bodies of custom resources (K30, K50): typed metadata, and the rest as the schema wants it. */
import { conform, type DecodeMetadata } from '../schema';
import { apiVersionOf, type GroupVersionKind, type JsonObject } from '../../machinery/object';
import {
  decodeDefinition,
  type BuiltinTypes,
  type DecodeResult,
  type StructuralSchema,
} from '../../schema';

const objectMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta';

class BadMetadata extends Error {
  override readonly name = 'BadMetadata';
}

/** The object of a body; kind and apiVersion are those of the version, the caller compared them. */
export function decodeCustom(
  types: BuiltinTypes,
  kind: GroupVersionKind,
  schema: StructuralSchema,
  value: JsonObject,
): DecodeResult {
  const decodeMetadata: DecodeMetadata = (metadata, at) => {
    const decoded = decodeDefinition(types, objectMeta, { value: metadata, at });
    if (decoded.kind === 'invalid') throw new BadMetadata(decoded.message);
    return { value: decoded.object, unknownFields: decoded.unknownFields };
  };
  try {
    const metadata = decodeMetadata(value['metadata'] ?? {}, ['metadata']);
    const { object, unknownFields } = conform(schema, value, decodeMetadata);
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
    const subject = `${kind.kind} in version ${JSON.stringify(kind.version)}`;
    const message = `${subject} cannot be handled as a ${kind.kind}: ${error.message}`;
    return { kind: 'invalid', message };
  }
}
