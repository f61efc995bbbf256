/**
 * Migration from client-side to server-side apply. `kubectl apply` records what it applied in an
 * annotation, and fields that still match it do not conflict for kubectl. While the annotation
 * exists it is kept current, so that users can switch back. k8s: lastAppliedManager and -Updater.
 */
import { utf8 } from '../../base/encoding/bytes';
import { objectAt, textAt, withoutFields } from '../machinery/fields';
import { canonicalJson, isJsonObject, parseJsonText } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import { escapeLikeGo } from '../schema';
import { compareObjects } from './compare';
import { fitsType, fieldsOf } from './configuration';
import { difference, NO_FIELDS, type FieldSet } from './field-set';
import type { MergeType } from './merge-type';

/** The field manager whose applies are treated as those of `kubectl apply`. */
export const KUBECTL = 'kubectl';

const annotation = 'kubectl.kubernetes.io/last-applied-configuration';
/** k8s: the limit on the total size of an object's annotations. */
const annotationsBytesMax = 256 * 1024;

/** The fields that client-side apply set and that are unchanged since. */
export function lastAppliedFields(type: MergeType, apiVersion: string, live: JsonObject): FieldSet {
  const parsed = parseJsonText(annotationOf(live) ?? '');
  const applied = parsed.kind === 'parsed' ? parsed.value : undefined;
  if (!isJsonObject(applied) || applied['apiVersion'] !== apiVersion) return NO_FIELDS;
  if (!fitsType(type, applied)) return NO_FIELDS;
  const changes = compareObjects(type, applied, live);
  return difference(difference(fieldsOf(type, applied), changes.set), changes.removed);
}

/** Updates the last-applied annotation to this configuration, if the object has one. */
export function withLastApplied(object: JsonObject, configuration: JsonObject): JsonObject {
  if (annotationOf(object) === undefined) return object;
  const text = `${escapeLikeGo(canonicalJson(withoutAnnotation(configuration)))}\n`;
  const updated = withAnnotation(object, text);
  const isTooLong = sizeBytes(annotationsOf(updated)) > annotationsBytesMax;
  return isTooLong ? withAnnotation(object, undefined) : updated;
}

/** Removes the last-applied annotation. Drops `annotations` if it is null, but not if empty. */
function withoutAnnotation(configuration: JsonObject): JsonObject {
  const metadata = objectAt(configuration, 'metadata');
  if (metadata['annotations'] !== null) return withAnnotation(configuration, undefined);
  return { ...configuration, metadata: withoutFields(metadata, 'annotations') };
}

/** Counts as validation does: the UTF-8 bytes of all keys and values. */
function sizeBytes(annotations: JsonObject): number {
  const texts = Object.keys(annotations).map((key) => key + textAt(annotations, key));
  return texts.reduce((sum, text) => sum + utf8(text).length, 0);
}

function annotationOf(object: JsonObject): string | undefined {
  const text = annotationsOf(object)[annotation];
  return typeof text === 'string' && text !== '' ? text : undefined;
}

function annotationsOf({ metadata }: JsonObject): JsonObject {
  const annotations = isJsonObject(metadata) ? metadata['annotations'] : undefined;
  return isJsonObject(annotations) ? annotations : {};
}

function withAnnotation(object: JsonObject, text: string | undefined): JsonObject {
  if (annotationOf(object) === undefined) return object;
  const annotations = { ...annotationsOf(object), [annotation]: text };
  return { ...object, metadata: { ...(object['metadata'] as JsonObject), annotations } };
}
