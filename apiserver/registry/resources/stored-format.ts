/**
 * The stored values of built-in resources (K78). keelson writes JSON. It also reads what
 * kube-apiserver writes: protobuf for most resources, and an older version for some.
 */
import { apiVersionOf, type GroupVersionKind, type KubernetesObject } from '../../machinery/object';
import { escapeLikeGo, isProtobuf, type KindCodec } from '../../schema';
import { UndecodableValue, untypedFormat, type ValueFormat } from '../../storage';
import type { Strategy } from '../strategy';
import { conversionOf } from './conversion';
import { crdFromV1beta1 } from './crd-v1beta1';
import { droppedFields } from './dropped-fields';
import { upgradeAutoscaler } from './workloads/autoscaling/stored-v1-forms';

const CRD_V1BETA1 = 'apiextensions.k8s.io/v1beta1';

/** A resource in its storage version. */
interface StoredResource extends GroupVersionKind {
  readonly resource: string;
}

/** The format of a resource whose storage version has this codec. */
export function storedFormat(
  stored: StoredResource,
  codec: KindCodec,
  strategy: Strategy,
): ValueFormat {
  const isAutoscaler = stored.kind === 'HorizontalPodAutoscaler';
  // kube-apiserver relies on defaulting as it reads: it stores a new PVC without its phase.
  const adopted = (object: KubernetesObject): KubernetesObject =>
    strategy.applyDefaults(codec.normalize(toStorageVersion(stored, codec, object)));
  // Without kube-apiserver's final newline, the JSON of a v1beta1 CRD looks like keelson's own.
  const upgrade = (object: KubernetesObject): KubernetesObject => {
    if (object.apiVersion === CRD_V1BETA1) return adopted(object);
    return isAutoscaler ? upgradeAutoscaler(object) : object;
  };
  return {
    persist: (object) => codec.persist(upgrade(object)),
    normalize: (object) => codec.normalize(object),
    parseForeign: (value) => adopted(parse(codec, value)),
    droppedFields: (value) => {
      // Protobuf cannot hold a value of the wrong type.
      if (isProtobuf(value)) return [];
      const object = upgrade(toStorageVersion(stored, codec, parse(codec, value)));
      return droppedFields(object, codec.persist(object));
    },
    ...(stored.kind === 'ControllerRevision' && { escape: escapeLikeGo }),
  };
}

function parse(codec: KindCodec, value: Uint8Array): KubernetesObject {
  if (!isProtobuf(value)) return untypedFormat.parseForeign(value);
  const parsed = codec.parseProtobuf(value);
  if (parsed.kind === 'invalid') throw new UndecodableValue(parsed.message);
  return { metadata: {}, ...parsed.value };
}

function toStorageVersion(
  stored: StoredResource,
  codec: KindCodec,
  object: KubernetesObject,
): KubernetesObject {
  const apiVersion = apiVersionOf(stored);
  const { apiVersion: found = apiVersion, kind = stored.kind } = object;
  const converted = codec.isSameIn(found) ? object : convert(stored, found, object);
  if (kind !== stored.kind || converted === undefined) {
    throw new UndecodableValue(`Expected ${apiVersion} ${stored.kind}, found ${found} ${kind}`);
  }
  return { ...converted, kind, apiVersion };
}

function convert(
  { resource }: StoredResource,
  apiVersion: string,
  object: KubernetesObject,
): KubernetesObject | undefined {
  if (apiVersion === CRD_V1BETA1) return crdFromV1beta1(object);
  if (apiVersion === 'apiregistration.k8s.io/v1beta1') return object;
  const [group = '', version = ''] = apiVersion.split('/');
  return conversionOf({ group, version, resource })?.toStored(object);
}
