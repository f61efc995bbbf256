/**
 * The way from client-side to server-side apply: `kubectl apply` notes in an annotation what it
 * applied, so what still is as noted there is no conflict for kubectl, and as long as the
 * annotation is there, it is kept true for whoever goes back. k8s: lastAppliedManager and -Updater.
 */
import { utf8 } from '../../base/encoding/bytes';
import { textAt } from '../machinery/fields';
import { isJsonObject, parseJsonText, stringifyJson } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import { compareObjects } from './compare';
import { configurationProblem, fieldsOf } from './configuration';
import { difference, NO_FIELDS, type FieldSet } from './field-set';
import type { MergeType } from './merge-type';

/** The manager whose applies are taken for those of `kubectl apply`. */
export const KUBECTL = 'kubectl';

const annotation = 'kubectl.kubernetes.io/last-applied-configuration';
/** k8s: all annotations of an object together. */
const annotationsBytesMax = 256 * 1024;

/** The fields that client-side apply set and nobody has changed since. */
export function lastAppliedFields(type: MergeType, apiVersion: string, live: JsonObject): FieldSet {
  const parsed = parseJsonText(annotationOf(live) ?? '');
  const applied = parsed.kind === 'parsed' ? parsed.value : undefined;
  if (!isJsonObject(applied) || applied['apiVersion'] !== apiVersion) return NO_FIELDS;
  if (configurationProblem(type, applied) !== undefined) return NO_FIELDS;
  const changes = compareObjects(type, applied, live);
  return difference(difference(fieldsOf(type, applied), changes.set), changes.removed);
}

/** The object with its annotation, if it has one, saying what was applied now. */
export function withLastApplied(object: JsonObject, configuration: JsonObject): JsonObject {
  if (annotationOf(object) === undefined) return object;
  const text = `${stringifyJson(withAnnotation(configuration, undefined))}\n`;
  const updated = withAnnotation(object, text);
  const isTooLong = sizeBytes(annotationsOf(updated)) > annotationsBytesMax;
  return isTooLong ? withAnnotation(object, undefined) : updated;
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
