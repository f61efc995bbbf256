/** Describes a version's file by its difference from the default one's. */
import { isJsonObject, sameJson } from '../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../apiserver/machinery/object';

/** The JSON merge patch that turns `from` into `to`, which must not contain null. */
export function mergePatchOf(from: JsonObject, to: JsonObject): JsonObject {
  const patch: Record<string, Json> = {};
  for (const name of Object.keys({ ...from, ...to })) {
    const old = from[name];
    const now = to[name];
    if (sameJson(old, now)) continue;
    patch[name] = isJsonObject(old) && isJsonObject(now) ? mergePatchOf(old, now) : (now ?? null);
  }
  return patch;
}
