/** Finds what decoding has dropped from a document. */
import { isJsonArray, isJsonObject } from './json';
import type { Json } from './object';

/** Whether a value is an empty list or map. */
export function isEmptyJson(value: Json): boolean {
  return (isJsonArray(value) || isJsonObject(value)) && Object.keys(value).length === 0;
}

/** Whether `sent` has a counted value at a path where `kept` has none. */
export function lacksAny(
  kept: Json | undefined,
  sent: Json | undefined,
  isCounted: (value: Json) => boolean = () => true,
): boolean {
  if (sent === undefined || sent === kept) return false;
  if (kept === undefined) return isCounted(sent);
  if (isJsonArray(sent) && isJsonArray(kept)) {
    return sent.some((item, index) => lacksAny(kept[index], item, isCounted));
  }
  if (!isJsonObject(sent) || !isJsonObject(kept)) return false;
  return Object.entries(sent).some(([name, value]) =>
    // Null metadata is decoded as empty metadata.
    name === 'metadata' && value === null
      ? isCounted(value)
      : lacksAny(kept[name], value, isCounted),
  );
}
