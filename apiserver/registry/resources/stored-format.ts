/**
 * The stored values of built-in resources (K78). keelson writes JSON. It also reads what
 * kube-apiserver writes: protobuf for most resources, and an older version for some.
 */
import type { KubernetesObject } from '../../machinery/object';
import { isProtobuf, type KindCodec } from '../../schema';
import { UndecodableValue, untypedFormat, type ValueFormat } from '../../storage';
import type { Strategy } from '../strategy';
import { otherVersion, type BuiltinKind } from './builtin-kind';
import { all, ofObject } from './defaults/fill';
import { droppedFields } from './dropped-fields';
import { withoutUnchecked } from './unchecked-values';

/** A kind, and the version in which it is stored. */
interface StoredKind extends BuiltinKind {
  readonly apiVersion: string;
}

/** The format of a resource whose storage version has this codec. */
export function storedFormat(
  stored: StoredKind,
  codec: KindCodec,
  strategy: Strategy,
): ValueFormat {
  // kube-apiserver relies on defaulting as it reads: it stores a new PVC without its phase.
  const adopted = (object: KubernetesObject): KubernetesObject =>
    strategy.applyDefaults(codec.normalize(toStorageVersion(stored, codec, object)));
  const withAddedDefaults = ofObject(stored.addedDefaults ?? all());
  const upgrade = (object: KubernetesObject): KubernetesObject => {
    // Without its final newline, kube-apiserver's JSON of a retired version looks like keelson's.
    const other = otherVersion(stored, object.apiVersion);
    if (other !== undefined && other.fromStored === undefined) return adopted(object);
    return withAddedDefaults(stored.upgradeStored?.(object) ?? object);
  };
  return {
    persist: (object) => codec.persist(upgrade(object)),
    normalize: (object) => codec.normalize(object),
    parseForeign: (value) => adopted(parse(codec, value)),
    droppedFields: (value) => {
      // Protobuf cannot hold a value of the wrong type.
      if (isProtobuf(value)) return [];
      const object = upgrade(toStorageVersion(stored, codec, parse(codec, value)));
      const paths = droppedFields(object, codec.persist(object));
      // 0.1.0 copied annotations into autoscalers, whatever their types.
      if (paths.length === 0 || stored.upgradeStored !== undefined) return paths;
      if (codec.isDecodable(withoutUnchecked(object))) return paths;
      // Without the value, a limit would be gone, or a role or a selector would match more.
      throw new UndecodableValue(`The stored value has invalid fields: ${paths.join(', ')}`);
    },
    ...(stored.escapeStored && { escape: stored.escapeStored }),
  };
}

function parse(codec: KindCodec, value: Uint8Array): KubernetesObject {
  if (!isProtobuf(value)) return untypedFormat.parseForeign(value);
  const parsed = codec.parseProtobuf(value);
  if (parsed.kind === 'invalid') throw new UndecodableValue(parsed.message);
  return { metadata: {}, ...parsed.value };
}

function toStorageVersion(
  stored: StoredKind,
  codec: KindCodec,
  object: KubernetesObject,
): KubernetesObject {
  const { apiVersion } = stored;
  const { apiVersion: found = apiVersion, kind = stored.kind } = object;
  const converted = codec.isSameIn(found) ? object : otherVersion(stored, found)?.toStored(object);
  if (kind !== stored.kind || converted === undefined) {
    throw new UndecodableValue(`Expected ${apiVersion} ${stored.kind}, found ${found} ${kind}`);
  }
  return { ...converted, kind, apiVersion };
}
