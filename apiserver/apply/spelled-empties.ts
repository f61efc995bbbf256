/**
 * Kubernetes compares an atomic list as a Go value, in which an empty list differs from an absent
 * one. So an update that spells one out there takes the whole list from its managers.
 */
import { isEmptyJson, lacksAny } from '../machinery/dropped-values';
import { isJsonArray, isJsonObject } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { fieldTypeOf, type MergeType } from './merge-type';

/** The decoded object, with each such list as the document has it. */
export function withSpelledEmpties(
  type: MergeType,
  decoded: JsonObject,
  document: JsonObject,
): JsonObject {
  return lacksAny(decoded, document, isEmptyJson)
    ? (spelled(type, decoded, document) as JsonObject)
    : decoded;
}

function spelled({ list, map }: MergeType, decoded: Json, sent: Json | undefined): Json {
  if (sent === undefined || !lacksAny(decoded, sent, isEmptyJson)) return decoded;
  if (list !== undefined && isJsonArray(decoded) && isJsonArray(sent)) {
    return list.isAtomic ? sent : decoded.map((item, i) => spelled(list.items, item, sent[i]));
  }
  if (map === undefined || !isJsonObject(decoded) || !isJsonObject(sent)) return decoded;
  const fields = Object.entries(decoded).map(([name, value]) => [
    name,
    value && spelled(fieldTypeOf(map, name), value, sent[name]),
  ]);
  return Object.fromEntries(fields) as JsonObject;
}
