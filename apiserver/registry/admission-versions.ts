/** What admission plugins use to convert, encode and decode the objects of a request. */
import type { AdmissionVersions } from '../admission';
import { MergeTypes } from '../apply';
import { objectAt } from '../machinery/fields';
import {
  apiVersionOf,
  type GroupVersionKind,
  type JsonObject,
  type KubernetesObject,
} from '../machinery/object';
import { internalError } from '../machinery/status';
import {
  decodeErrorPrefix,
  decodeTyped,
  KindCodec,
  type BuiltinTypes,
  type DecodeResult,
} from '../schema';
import type { ResourceDefinition } from './resource';
import type { StoreParts, WriteContext } from './store-parts';
import { findVersion, fromHub, toDefaultedHub } from './versions';

/** For a built-in kind that has one version and is not stored, such as Scale or Eviction. */
export function singleVersion(types: BuiltinTypes): AdmissionVersions {
  return {
    equivalents: [],
    convert: (object) => Promise.resolve(object),
    marshal: (object, kind) => new KindCodec(types, kind).marshal(object),
    decode: (value, kind, mode) => decodedObject(decodeTyped(types, kind, value), kind, mode),
    mergeType: (kind) =>
      new MergeTypes((name) => types.definition(name)).of({ $ref: types.schemaName(kind) ?? '' }),
  };
}

/** For a write of a stored resource. */
export function admissionVersions(
  { definition, versions, types, typeOf }: StoreParts,
  { subresource, signal }: WriteContext,
): AdmissionVersions {
  const equivalents = versions.all.flatMap((other) => {
    const kind = other === definition ? undefined : kindOf(other, subresource);
    const { group, version, resource } = other;
    return kind === undefined ? [] : [{ resource: { group, version, resource }, kind }];
  });
  if (subresource === 'scale') return { ...singleVersion(types), equivalents };
  const versionOf = (kind: GroupVersionKind): ResourceDefinition => {
    const found = findVersion(versions, apiVersionOf(kind));
    if (found !== undefined) return found;
    throw internalError(`${definition.kind} has no version ${apiVersionOf(kind)}`);
  };
  return {
    equivalents,
    convert: async (object, kind) => versions.convert(object, versionOf(kind), signal),
    marshal: (object, kind) => versionOf(kind).builtin?.served.marshal(object) ?? object,
    decode: (value: JsonObject, kind, mode) => {
      const version = versionOf(kind);
      // Kubernetes drops invalid nulls only from a request body; from a mutation they are a 422.
      const result =
        version.custom?.decode(value, { keepsNulls: true }) ?? decodeTyped(types, kind, value);
      const object = decodedObject(result, kind, version.custom ? undefined : mode);
      return fromHub(version, toDefaultedHub(version, object));
    },
    mergeType: (kind) => typeOf(versionOf(kind)),
  };
}

function kindOf(definition: ResourceDefinition, subresource: string): GroupVersionKind | undefined {
  const { group, version, kind, subresources } = definition;
  if (subresource === '') return { group, version, kind };
  return subresources.find(({ name }) => name === subresource)?.kind;
}

function decodedObject(
  result: DecodeResult,
  kind: GroupVersionKind,
  mode?: 'strict',
): KubernetesObject {
  if (result.kind === 'invalid') {
    throw internalError(result.message.replace(decodeErrorPrefix(kind), ''));
  }
  if (mode === 'strict' && result.unknownFields.length > 0) {
    throw internalError(`strict decoding error: ${result.unknownFields.join(', ')}`);
  }
  const metadata = objectAt(result.object, 'metadata');
  return { ...result.object, kind: kind.kind, apiVersion: apiVersionOf(kind), metadata };
}
